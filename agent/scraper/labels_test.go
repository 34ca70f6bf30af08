package scraper

import (
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestLabels(t *testing.T) {
	set := func(label, value string) []targets.Rule {
		return []targets.Rule{{TargetLabel: label, Replacement: &value}}
	}
	honoring := targets.Pool{HonorLabels: true}
	for name, c := range map[string]struct {
		exposed []string
		pool    targets.Pool
		trusted bool
		want    string
	}{
		"plain":    {exposed: []string{"code", "200"}, want: `{__name__="m", code="200", job="web", namespace="shop"}`},
		"conflict": {exposed: []string{"job", "x"}, want: `{__name__="m", exported_job="x", job="web", namespace="shop"}`},
		"conflict with an exported label": {
			exposed: []string{"job", "x", "exported_job", "y"}, want: `{__name__="m", exported_exported_job="x", exported_job="y", job="web", namespace="shop"}`,
		},
		"empty value":        {exposed: []string{"code", "", "job", ""}, want: `{__name__="m", job="web", namespace="shop"}`},
		"honoured":           {exposed: []string{"job", "x"}, pool: honoring, want: `{__name__="m", job="x", namespace="shop"}`},
		"honoured and empty": {exposed: []string{"job", ""}, pool: honoring, want: `{__name__="m", namespace="shop"}`},

		"another namespace":          {exposed: []string{"namespace", "bank"}, pool: honoring, want: `{__name__="m", exported_namespace="bank", job="web", namespace="shop"}`},
		"another namespace, trusted": {exposed: []string{"namespace", "bank"}, pool: honoring, trusted: true, want: `{__name__="m", job="web", namespace="bank"}`},
		"relabelled namespace":       {pool: targets.Pool{MetricRelabelings: set("namespace", "bank")}, want: `{__name__="m", exported_namespace="bank", job="web", namespace="shop"}`},
		"removed namespace":          {pool: targets.Pool{MetricRelabelings: set("namespace", "")}, want: `{__name__="m", job="web", namespace="shop"}`},

		"job of the kubelet":        {exposed: []string{"job", "kubelet"}, pool: honoring, trusted: true, want: "refused"},
		"relayed job of the nodes":  {exposed: []string{"job", "node-exporter"}, pool: honoring, trusted: true, want: "refused"},
		"job of the API server":     {pool: targets.Pool{MetricRelabelings: set("job", "apiserver")}, want: "refused"},
		"reserved prefix":           {pool: targets.Pool{MetricRelabelings: set("__name__", "kube_new")}, want: "refused"},
		"reserved prefix, trusted":  {pool: targets.Pool{MetricRelabelings: set("__name__", "kube_new")}, trusted: true, want: `{__name__="kube_new", job="web", namespace="shop"}`},
		"name of Rollcall, trusted": {pool: targets.Pool{MetricRelabelings: set("__name__", "machine_cpu_cores")}, trusted: true, want: "refused"},
		"up":                        {pool: targets.Pool{MetricRelabelings: set("__name__", "up")}, want: "refused"},
		"marker, trusted":           {pool: targets.Pool{MetricRelabelings: set("__name__", targets.MarkerMetric)}, trusted: true, want: "refused"},

		"no name":           {pool: targets.Pool{MetricRelabelings: set("__name__", "")}, want: "no name after relabelling"},
		"labelLimit":        {exposed: []string{"a", "1"}, pool: targets.Pool{Limits: targets.Limits{Labels: 3}}, want: "labelLimit of 3"},
		"name length limit": {pool: targets.Pool{Limits: targets.Limits{LabelNameBytes: 8}}, want: `"namespace" exceeds the labelNameLengthLimit`},
		"value limit":       {pool: targets.Pool{Limits: targets.Limits{LabelValueBytes: 3}}, want: `"namespace" exceeds the labelValueLengthLimit`},
	} {
		t.Run(name, func(t *testing.T) {
			relabeler, err := targets.NewRelabeler(c.pool.MetricRelabelings, !c.trusted)
			if err != nil {
				t.Fatal(err)
			}
			target := &targets.Target{Labels: labels.FromStrings("job", "web", "namespace", "shop"), Pod: model.PodRef{Namespace: "shop"}, Confined: !c.trusted}
			l := labeler{target: target, pool: &c.pool, relabeler: relabeler, reserved: []string{"machine_cpu_cores"}}
			series, result, err := l.label(labels.NewBuilder(labels.EmptyLabels()), labels.FromStrings(append(c.exposed, "__name__", "m")...))
			got := series.String()
			switch {
			case err != nil:
				got = err.Error()
			case result == refused:
				got = "refused"
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestSamplesThatAreNotStoredAreNoted(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "node_load1 1\nkube_x 1\na{pid=\"1\"} 1\na{pid=\"2\"} 2\n")
		web.pool.MetricRelabelings = []targets.Rule{{Action: "labeldrop", Regex: "pid"}}
		n.scrape()
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "1", `node_load1{job="web"}`: "", `up{job="web"}`: "1"})
		const want = "refused 2 samples with a name or a job of Rollcall's own, such as node_load1, kube_x; ignored 1 sample with the labels of an earlier one"
		if got := strings.Join(n.status(web).Notes, "; "); got != want {
			t.Errorf("got %q", got)
		}
	})
}

func TestReplacedNamespaceIsNoted(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		certs := n.add("certs", "certs", "expiry{namespace=\"shop\"} 1\n")
		certs.pool.HonorLabels = true
		n.scrapes(2)
		n.wantNote(certs, "alerts.trustedNamespaces")
		certs.pool.HonorLabels = false // Prometheus exports it too.
		n.scrape()
		n.wantNote(certs, "")
	})
}

func TestLongLineOfADroppedMetricIsIgnored(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "statement{text=\""+strings.Repeat("x", 3*maxLine)+"\"} 1\na 2\n")
		web.pool.MetricRelabelings = []targets.Rule{{Action: "drop", SourceLabels: []string{"__name__"}, Regex: "other"}}
		n.scrape()
		n.wantStatus(web, targets.HealthDown, "drop the metric by its name")
		web.pool.MetricRelabelings = []targets.Rule{{Action: "keep", SourceLabels: []string{"__name__"}, Regex: "a"}}
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "2", `scrape_samples_scraped{job="web"}`: "2"})
	})
}
