package simulated

import (
	"context"
	"os"
	"path/filepath"
	"slices"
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
func withTroubles(t *testing.T, objects []watchertest.Object, test func(c *churn)) {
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
				n.seriesBudget = 40 << 10
				n.asks = withVolumes{n.standIn, objects}
			}
			for _, source := range labelled.Sources() {
				n.sources = append(n.sources, resourceSource{name: source, sick: name == "sick"})
			}
			c.listed.Set(placement.Node{Name: name, Created: time.Now()})
			n.start()
		}
		c.join("without-agent")
		for _, o := range objects {
			c.create(o)
		}
	})
}

// troubledFlags returns flags with an invalid sink, an Alertmanager that is down, a rule that fails, one that
// lacks a metric, and a rule file that does not load.
func troubledFlags(t *testing.T) []string {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"fails.yaml":   `{groups: [{name: g, rules: [{alert: Fails, expr: "kube_node_info + on () kube_node_info"}]}]}`,
		"lacks.yaml":   `{groups: [{name: g, rules: [{alert: Lacks, expr: node_systemd_unit_state}]}]}`,
		"invalid.yaml": `{groups: [{name: g, rules: [{alert: Invalid, expr: "("}]}]}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return []string{"--copies=0", "--sql-host=127.0.0.1", "--sql-tls=invalid", "--alertmanager=http://127.0.0.1:9093", "--alert-rules=" + dir}
}

// readObjects returns the objects of a YAML file. By default, they are a day older than the simulated clock.
func readObjects(t *testing.T, file string) (all []watchertest.Object) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		decoded, _, err := scheme.Codecs.UniversalDeserializer().Decode([]byte(document), nil, nil)
		if err != nil {
			t.Fatalf("%s: %v", document, err)
		}
		o := decoded.(watchertest.Object)
		o.SetUID(types.UID(o.GetName()))
		if o.GetCreationTimestamp().Time.IsZero() {
			o.SetCreationTimestamp(metav1.Date(1999, 12, 31, 0, 0, 0, 0, time.UTC))
		}
		all = append(all, o)
	}
	return all
}

// dwindling returns a part of a million that starts at 4 %, and runs out after 66 minutes of the simulated clock.
func dwindling() uint64 { return 40_000 - 10*uint64(time.Now().Unix()%(24*60*60)) }

// withVolumes is a kubelet that reports the objects with the annotation volume as volumes.
type withVolumes struct {
	*standIn
	objects []watchertest.Object
}

func (k withVolumes) Fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error) {
	response, err := k.standIn.Fetch(ctx, form)
	var volumes []model.PodSamples
	for _, o := range k.objects {
		if kind := o.GetAnnotations()["volume"]; kind != "" {
			claim := model.PodRef{Namespace: o.GetNamespace(), Name: o.GetName()}
			volumes = append(volumes, model.PodSamples{Pod: claim, Samples: []model.Sample{volumeSample(kind)}})
		}
	}
	slices.SortFunc(volumes, func(a, b model.PodSamples) int { return strings.Compare(a.Pod.Name, b.Pod.Name) })
	response.Scrape.Volumes = volumes
	return response, err
}

// volumeSample returns the current sample of a kind of volume. All have a million bytes.
func volumeSample(kind string) (s model.Sample) {
	values := map[string]struct{ available, used, inodes, free uint64 }{
		"dwindling":        {dwindling(), 1e6 - dwindling(), 1e6, dwindling()},
		"93 % full":        {70_000, 930_000, 1e6, 900_000},
		"half full":        {500_000, 500_000, 1e6, 900_000},
		"raw block":        {0, 0, 0, 0},
		"no inode limit":   {900_000, 100_000, 5000, 0},
		"inodes exhausted": {900_000, 100_000, 1e6, max(dwindling(), 37_000) - 37_000}, // from second 300 on
	}[kind]
	s.Set(model.FSCapacity, 1e6)
	s.Set(model.FSAvailable, values.available)
	s.Set(model.FSUsed, values.used)
	s.Set(model.FSInodes, values.inodes)
	s.Set(model.FSInodesFree, values.free)
	return s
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
	left := 900_000.0
	if s.sick {
		left = float64(dwindling())
		addPeriods(out, "database", 8, 10)
		addPeriods(out, "short-periods", 45, 100)
	}
	out.Add("node_memory_MemTotal_bytes", 1e6)
	out.Add("node_memory_MemAvailable_bytes", left)
	out.Add("kubelet_certificate_manager_client_ttl_seconds", left)
	out.Add("kubelet_certificate_manager_server_ttl_seconds", left)
	for _, fs := range []struct {
		mountpoint, fstype              string
		available, freeInodes, readOnly float64
	}{
		{"/", "ext4", left, left, 0},
		{"/run", "tmpfs", left, left, 0},
		{"/usr", "ext4", left, left, 1},
		{"/mnt/no-inode-limit", "ceph", 900_000, 0, 0},
	} {
		disk := []string{"mountpoint", fs.mountpoint, "fstype", fs.fstype}
		out.Add("node_filesystem_size_bytes", 1e6, disk...)
		out.Add("node_filesystem_avail_bytes", fs.available, disk...)
		out.Add("node_filesystem_files", 1e6, disk...)
		out.Add("node_filesystem_files_free", fs.freeInodes, disk...)
		out.Add("node_filesystem_readonly", fs.readOnly, disk...)
	}
	return nil
}

// addPeriods adds the counters of a container that has so many throttled and total scheduler periods a second.
func addPeriods(out *collect.Samples, pod string, throttled, total float64) {
	seconds, container := float64(out.Time().Unix()), []string{"namespace", "shop", "pod", pod, "container", "app"}
	out.Add("container_cpu_cfs_throttled_periods_total", throttled*seconds, container...)
	out.Add("container_cpu_cfs_periods_total", total*seconds, container...)
}
