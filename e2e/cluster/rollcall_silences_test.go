package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/build"
	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// TestSilences lets a tenant silence an alert of its Deployment. The direct message must wait for the end of the
// silence, although both aggregators are killed meanwhile. Alertmanager gets the alert at once.
func TestSilences(t *testing.T) {
	needAlertmanager(t)
	c := startCluster(t, cluster.Config{Nodes: 2, Images: build.Choice{Tags: []string{oldTag}}}, rollcall, "shop")
	d := &drill{usage: newUsage(t, c)}
	direct, routed := startWebhook(t, "direct", "19001"), startWebhook(t, "Alertmanager", "19002")
	d.kubectl([]byte(d.readFile("testdata/prometheusrules.yaml")), "apply", "-f", "-")
	d.helmUpgrade("--install --create-namespace --set image.registry=rollcall.test,image.tag=" + oldTag +
		" --set alerts.prometheusRules=true --set 'alerts.alertmanagers={" + d.startAlertmanager(routed) + "}'")
	d.enableAlerts(direct)
	d.createNamespace("shop", "testdata/silences.yaml")

	const set, silenced = "kubectl rollcall --as=tenant silence set --for 4m --reason known ", "WebRuns"
	for _, others := range []string{"-n shop", "-A", "node/" + c.Nodes[0].Name, "-n rollcall deploy/rollcall-aggregator"} {
		d.prints(set+others, "forbidden")
	}
	if _, err := d.bash(set + "-n shop deploy/web --alert " + silenced); err != nil {
		t.Fatal(err)
	}
	until := d.onlySilence()
	d.shop("scale", "deployment/web", "--replicas=1")

	arrives := func(at *webhook) {
		d.eventually(at.name+" gets the alert", func(context.Context) error {
			if len(at.named(silenced)) == 0 {
				return errors.New("it has not arrived")
			}
			return nil
		})
	}
	arrives(routed)
	d.prints("kubectl rollcall alerts -n shop", "silenced", "known")
	d.killBoth()
	arrives(direct)
	late := direct.named(silenced)[0].arrived.Sub(until)
	if late < 0 {
		t.Errorf("the message arrived %v before the end of the silence", -late)
	}
	t.Logf("the message arrived %v after the end of the silence", late.Round(time.Second))

	d.prints("kubectl rollcall silence set --alert Watchdog --for 1h --reason test", "covers Watchdog in the cluster")
	d.prints("kubectl rollcall silence end $(kubectl rollcall silence --no-headers | cut -d' ' -f1)", "has ended")
	d.prints("kubectl rollcall silence", "No silence is set")
}

// onlySilence returns the end of the cluster's only silence.
func (d *drill) onlySilence() (until time.Time) {
	d.eventually("there is one silence", func(context.Context) error {
		out, err := d.bash("kubectl rollcall silence -o json 2>/dev/null")
		if err != nil {
			return err
		}
		var list struct{ Silences []struct{ Until time.Time } }
		if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Silences) != 1 {
			return fmt.Errorf("the list is %s", out)
		}
		until = list.Silences[0].Until
		return nil
	})
	return until
}
