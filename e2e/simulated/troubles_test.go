package simulated

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// withTroubles runs a test at second 570 of a fleet that has everything that the built-in alerts report. The node
// sick has used up its resources, and the node healthy has not. The node lost was destroyed without a copy.
func withTroubles(t *testing.T, test func(c *churn)) {
	withChurn(t, 0, 1, func(c *churn) {
		c.advance(400)
		c.destroy("lost")
		c.advance(570)
		test(c)
	}, func(c *churn) {
		c.apis = c.apis[:1] // one aggregator
		c.flags = troubledFlags(c.t)
		for _, name := range []string{"healthy", "lost", "sick"} {
			n := c.join(name)
			if name == "sick" {
				n.entities[0].cpu = nodeCores * 1000 * milli
				n.add("shop/database/database", "app", schedule{10, 0}).memory = 1000 * mebi
				n.asks = withFullVolumes{n.standIn}
			}
			for _, source := range labelled.Sources() {
				n.sources = append(n.sources, resourceSource{name: source, sick: name == "sick"})
			}
			c.listed.Set(placement.Node{Name: name, Created: time.Now()})
			n.start()
		}
		c.join("without-agent")
		c.createFrom("testdata/troubles.yaml")
	})
}

// troubledFlags returns flags with an invalid sink, an Alertmanager that is down, a rule that fails and a
// rule file that does not load.
func troubledFlags(t *testing.T) []string {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"fails.yaml":   `{groups: [{name: g, rules: [{alert: Fails, expr: "kube_node_info + on () kube_node_info"}]}]}`,
		"invalid.yaml": `{groups: [{name: g, rules: [{alert: Invalid, expr: "("}]}]}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return []string{"--copies=0", "--sql-host=127.0.0.1", "--sql-tls=invalid", "--alertmanager=http://127.0.0.1:9093", "--alert-rules=" + dir}
}

// createFrom creates the objects of a YAML file. By default, they are a day old.
func (f *fleet) createFrom(file string) {
	text, err := os.ReadFile(file)
	if err != nil {
		f.t.Fatal(err)
	}
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		decoded, _, err := scheme.Codecs.UniversalDeserializer().Decode([]byte(document), nil, nil)
		if err != nil {
			f.t.Fatalf("%s: %v", document, err)
		}
		o := decoded.(watchertest.Object)
		o.SetUID(types.UID(o.GetName()))
		if o.GetCreationTimestamp().Time.IsZero() {
			o.SetCreationTimestamp(metav1.NewTime(time.Now().Add(-24 * time.Hour)))
		}
		f.create(o)
	}
}

// dwindling returns a part of a million that starts at 4 %, and runs out after 66 minutes of the simulated clock.
func dwindling() uint64 { return 40_000 - 10*uint64(time.Now().Unix()%(24*60*60)) }

// withFullVolumes is a kubelet with two volumes that are running out of space and inodes.
type withFullVolumes struct{ *standIn }

func (k withFullVolumes) Fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error) {
	response, err := k.standIn.Fetch(ctx, form)
	for _, claim := range []string{"archive", "data"} {
		var s model.Sample
		s.Set(model.FSCapacity, 1e6)
		s.Set(model.FSAvailable, dwindling())
		s.Set(model.FSInodes, 1e6)
		s.Set(model.FSInodesFree, dwindling())
		response.Scrape.Volumes = append(response.Scrape.Volumes, model.PodSamples{Pod: model.PodRef{Namespace: "shop", Name: claim}, Samples: []model.Sample{s}})
	}
	return response, err
}

// A resourceSource is a source of labelled series whose node has either plenty of each resource, or almost none.
type resourceSource struct {
	name labelled.Source
	sick bool
}

func (s resourceSource) Spec() collect.Spec {
	return collect.Spec{Name: s.name, Interval: time.Minute, Phase: 20 * time.Second, Target: labels.FromStrings("job", string(s.name))}
}

// Read adds the metrics of all sources. The collector ignores those of other sources.
func (s resourceSource) Read(_ context.Context, out *collect.Samples) error {
	left, throttled := 900_000.0, 0.0
	if s.sick {
		left, throttled = float64(dwindling()), 8*float64(out.Time().Unix())
	}
	out.Add("node_memory_MemTotal_bytes", 1e6)
	out.Add("node_memory_MemAvailable_bytes", left)
	out.Add("kubelet_certificate_manager_client_ttl_seconds", left)
	out.Add("kubelet_certificate_manager_server_ttl_seconds", left)
	out.Add("container_cpu_cfs_throttled_periods_total", throttled, "namespace", "shop", "pod", "database", "container", "app")
	for mountpoint, fstype := range map[string]string{"/": "ext4", "/run": "tmpfs"} {
		disk := []string{"mountpoint", mountpoint, "fstype", fstype}
		out.Add("node_filesystem_size_bytes", 1e6, disk...)
		out.Add("node_filesystem_avail_bytes", left, disk...)
		out.Add("node_filesystem_files", 1e6, disk...)
		out.Add("node_filesystem_files_free", left, disk...)
	}
	return nil
}
