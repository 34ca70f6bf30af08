package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

const (
	// setAsTenant begins the command that sets a silence.
	setAsTenant = "kubectl rollcall --as=tenant silence set --reason known "
	// tenantsAlert selects the alert of the tenant's Deployment.
	tenantsAlert = "-n cafe deploy/web --alert " + silenced
)

// startSilencedAlert lets a tenant silence an alert of its Deployment for longer than the test runs, and then
// causes that alert. The tenant may silence nothing else.
func (d *drill) startSilencedAlert() {
	d.createNamespace("cafe", "testdata/silences.yaml")
	for _, others := range []string{"-n cafe", "-A", "node/" + d.c.Nodes[0].Name, "-n rollcall deploy/rollcall-aggregator"} {
		d.prints(setAsTenant+"--for 1h "+others, "forbidden")
	}
	d.must(setAsTenant + "--for 1h " + tenantsAlert)
	d.onlySilence()
	d.kubectl(nil, "scale", "--namespace=cafe", "deployment/web", "--replicas=1")
}

// shortenSilence replaces the tenant's silence with a short one, and returns its end. It outlasts the two minutes
// within which new aggregators send a restored alert.
func (d *drill) shortenSilence() (until time.Time) {
	long := d.onlySilence()
	d.must(setAsTenant + "--for 150s " + tenantsAlert)
	d.prints("kubectl rollcall silence end "+long.ID, "has ended")
	return d.onlySilence().Until
}

// checkHeldBack waits for the message about the silenced alert, which must not precede the end of the silence.
func (d *drill) checkHeldBack(at *webhook, until time.Time) {
	d.awaitAt(at, firing, silenced)
	late := at.named(silenced)[0].arrived.Sub(until)
	if late < 0 {
		d.Errorf("the message arrived %v before the end of the silence", -late)
	}
	d.Logf("the message arrived %v after the end of the silence", late.Round(time.Second))
}

// silenceInCluster sets a silence for the whole cluster, and ends it.
func (d *drill) silenceInCluster() {
	d.prints("kubectl rollcall silence set --alert Watchdog --for 1h --reason test", "covers Watchdog in the cluster")
	d.prints("kubectl rollcall silence end $(kubectl rollcall silence --no-headers | cut -d' ' -f1)", "has ended")
	d.prints("kubectl rollcall silence", "No silence is set")
}

// A silence is one in the output of kubectl rollcall silence.
type silence struct {
	ID    string
	Until time.Time
}

// onlySilence returns the cluster's only silence.
func (d *drill) onlySilence() (only silence) {
	d.eventually("there is one silence", func(context.Context) error {
		out, err := d.bash("kubectl rollcall silence -o json 2>/dev/null")
		if err != nil {
			return err
		}
		var list struct{ Silences []silence }
		if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Silences) != 1 {
			return fmt.Errorf("the list is %s", out)
		}
		only = list.Silences[0]
		return nil
	})
	return only
}
