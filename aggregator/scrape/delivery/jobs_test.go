package delivery

import (
	"fmt"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestJobs(t *testing.T) {
	jobs := newJobs()
	jobs.add(targets.Catalog{Namespace: "shop", Job: "web", Workload: "web"}, []targets.Metric{{Name: "requests_total"}})
	jobs.add(targets.Catalog{Namespace: "shop", Job: "failing"}, nil)
	jobs.add(targets.Catalog{Namespace: "shop", Job: "mixed", Workload: "web"}, []targets.Metric{{Name: "requests_total"}})
	jobs.add(targets.Catalog{Namespace: "shop", Job: "mixed"}, []targets.Metric{{Name: "at_older_agent"}})
	many := make([]targets.Metric, maxNamespaceJobNames)
	for i := range many {
		many[i].Name = fmt.Sprint("m", i)
	}
	jobs.add(targets.Catalog{Namespace: "bank", Job: "large"}, many)

	named := func(name string) model.Matchers { return model.Matchers{model.Equal(model.NameLabel, name)} }
	like := func(pattern string) model.Matchers {
		return model.Matchers{labels.MustNewMatcher(labels.MatchRegexp, model.NameLabel, pattern)}
	}
	for _, c := range []struct {
		namespace, job string
		selector       model.Matchers
		want           bool
	}{
		{"shop", "web", named("requests_total"), true},
		{"shop", "web", named("queue"), false},
		{"shop", "web", like("req.*"), true},
		{"shop", "web", like("q.*"), false},
		{"shop", "web", nil, true},
		{"shop", "failing", named("queue"), false},
		{"shop", "mixed", named("at_older_agent"), true},
		{"shop", "mixed", named("queue"), false},
		{"bank", "web", named("queue"), true},
		{"bank", "large", named("queue"), true},
	} {
		if got := jobs.MayServe(c.namespace, c.job, "web-0", c.selector); got != c.want {
			t.Errorf("%s/%s may serve %v: got %t", c.namespace, c.job, c.selector, got)
		}
	}
	if !jobs.MayServe("shop", "web", "worker-0", named("queue")) {
		t.Error("another workload of a job is ruled out, although it has not been scraped")
	}
	if !jobs.IsEmpty("shop", "failing", "") || jobs.IsEmpty("shop", "web", "web-0") || jobs.IsEmpty("bank", "large", "") {
		t.Error("only the job whose scrapes fail is empty")
	}
}
