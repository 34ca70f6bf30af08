package main

import (
	"context"
	"errors"
	"strings"
)

// neglect stops the controller manager and the scheduler, deletes the only pod of a workload, and creates a pod that needs a node.
// The messages must name both components and that workload, and nothing else.
func (d *drill) neglect() {
	for _, w := range d.hooks {
		w.take()
	}
	d.c.StopControllers()
	d.kubectl(nil, "delete", "pod", "--namespace", healthyNamespace, "--selector=app=steady")
	d.kubectl(nil, "run", "waiting", "--namespace", healthyNamespace, "--image=rollcall.test/workload:test", "--", "pause")
	d.prints("kubectl rollcall health -n "+healthyNamespace+" | grep /steady", "0/1")

	want := map[string]string{
		workloadDown:         "the controllers of Kubernetes may not be acting",
		"ControllersStalled": "The status of Deployment healthy/steady is outdated",
		"SchedulerStalled":   "Pod healthy/waiting has neither a node nor a reason",
	}
	for name := range want {
		d.await(firing, name)
	}
	for _, w := range d.hooks {
		for _, n := range w.all() {
			text, isCaused := want[n.name()]
			isRight := isCaused && n.Status == firing && strings.Contains(n.Annotations["description"], text)
			if !isRight && !n.isAboutSeesNodes() {
				d.Errorf("%s: without controllers, %v is %s: %v", w.name, n.Labels, n.Status, n.Annotations)
			}
		}
	}
	d.prints("kubectl rollcall problems -A", "controllers_stalled", "scheduler_stalled")

	if err := d.c.StartControllers(); err != nil {
		d.Fatal(err)
	}
	d.eventually("the list of problems shows the recovery", func(context.Context) error {
		list, err := d.bash("kubectl rollcall problems -A")
		if strings.Contains(strings.ToLower(list), "stalled") || strings.Contains(list, "steady") {
			return errors.New(list)
		}
		return err
	})
}
