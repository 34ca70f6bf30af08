package summary

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestSelectedSeries(t *testing.T) {
	const (
		containers = "bank/db/app shop/web/app shop/web/proxy"
		all        = "node-1 bank/db bank/db/app shop/web shop/web/app shop/web/proxy"
	)
	for name, tt := range map[string]struct{ family, matchers, want string }{
		"name only":                  {memory, ``, all},
		"empty container":            {memory, `container=""`, "node-1 bank/db shop/web"},
		"any container":              {memory, `container!=""`, containers},
		"any image":                  {memory, `image!=""`, containers},
		"empty image":                {memory, `image=""`, "node-1 bank/db shop/web"},
		"negated container":          {memory, `container!="app"`, "node-1 bank/db shop/web shop/web/proxy"},
		"regexp that matches empty":  {memory, `container=~"proxy|",pod!=""`, "bank/db shop/web shop/web/proxy"},
		"empty namespace":            {memory, `namespace=""`, "node-1"},
		"negated regexp":             {memory, `namespace!~"sh.*"`, "node-1 bank/db bank/db/app"},
		"pod without namespace":      {memory, `pod="db"`, "bank/db bank/db/app"},
		"one container":              {memory, `namespace="shop",pod="web",container="app"`, "shop/web/app"},
		"contradiction":              {memory, `namespace="shop",namespace="bank"`, ""},
		"regexp on node":             {memory, `node=~"node-[12]"`, all},
		"regexp on instance":         {memory, `instance=~"node-[23]"`, ""},
		"negated instance":           {memory, `node="node-1",instance!="node-1"`, ""},
		"empty node":                 {memory, `node=""`, ""},
		"other job":                  {memory, `job!="kubelet"`, ""},
		"empty unknown label":        {memory, `zone=""`, all},
		"required unknown label":     {memory, `zone=~".+"`, ""},
		"node label of the exporter": {"node_filesystem_size_bytes", `kubernetes_node="node-1"`, "node-1"},
		"other node of the exporter": {"node_filesystem_size_bytes", `kubernetes_node="node-2"`, ""},
		"one claim":                  {volumeUsed, `namespace="shop",persistentvolumeclaim="data"`, "shop/data"},
		"negated claim":              {volumeUsed, `persistentvolumeclaim!="logs"`, "bank/data shop/data"},
		"volumes with empty pod":     {volumeUsed, `pod=""`, "bank/data shop/data shop/logs"},
		"a claim is not a pod":       {volumeUsed, `pod="data"`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := smallHistory(t).reader()
			check := func(form string, selectors ...model.Matchers) {
				var got []string
				for _, matchers := range selectors {
					for _, s := range readSeries(t, r, 0, 60, matchers) {
						got = append(got, entityName(s))
					}
				}
				if !slices.Equal(got, strings.Fields(tt.want)) {
					t.Errorf("%s: got %v, want [%s]", form, got, tt.want)
				}
			}
			f := FamilyOf(tt.family)
			matchers := parseSelector(t, tt.family+"{"+tt.matchers+"}")
			check("original matchers", matchers)
			check("simplified matchers", f.Simplify(matchers))

			var translated []model.Matchers
			for _, s := range f.Select(matchers) {
				translated = append(translated, s.Matchers(f.Metric))
			}
			check("matchers of the selections", translated...)
		})
	}
}

// A query that names its entity reads less of the history.
func TestSelectNamesEntities(t *testing.T) {
	for name, tt := range map[string]struct {
		family, matchers string
		of               model.Kinds
		want             [3]string // namespace, pod and container
	}{
		"container":             {memory, `namespace="shop",pod="web",container="app"`, model.Containers, [3]string{"shop", "web", "app"}},
		"pod":                   {memory, `namespace="shop",pod="web",container=""`, model.Pods, [3]string{"shop", "web"}},
		"pod without namespace": {memory, `pod="web"`, model.Pods | model.Containers, [3]string{}},
		"container without pod": {memory, `namespace="shop",container="app"`, model.Containers, [3]string{"shop"}},
		"claim":                 {volumeUsed, `namespace="shop",persistentvolumeclaim="data"`, model.Volumes, [3]string{"shop"}},
	} {
		t.Run(name, func(t *testing.T) {
			found := FamilyOf(tt.family).Select(parseSelector(t, "{"+tt.matchers+"}"))
			if len(found) != 1 {
				t.Fatalf("got %d selections, want 1", len(found))
			}
			s := found[0]
			got := [3]string{s.Namespace, s.Pod, s.Container}
			if s.Of != tt.of || got != tt.want {
				t.Errorf("got %v %q, want %v %q", s.Of, got, tt.of, tt.want)
			}
		})
	}
}

func TestSimplify(t *testing.T) {
	for name, tt := range map[string]struct{ matchers, want string }{
		"regexp on the name":   {`__name__=~"container_.*"`, `[]`},
		"labels of all series": {`job="kubelet",metrics_path=~".+",zone=""`, `[]`},
		"label of some series": {`job="kubelet",image!=""`, `[image!=""]`},
		"label of no series":   {`job="other"`, `[job="other"]`},
		"labels of entities":   {`instance=~"node.*",pod!="db"`, `[instance=~"node.*" pod!="db"]`},
	} {
		t.Run(name, func(t *testing.T) {
			got := FamilyOf(memory).Simplify(parseSelector(t, "{"+tt.matchers+"}"))
			if got.Required(model.NameLabel) != memory || fmt.Sprint(got[1:]) != tt.want {
				t.Errorf("got %v, want the name and %s", got, tt.want)
			}
		})
	}
}
