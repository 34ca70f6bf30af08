package simulated

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// apiServerAlerts exclude each other and most other alerts, so [TestFaultsOfTheAPIServerAreReported] covers them.
var apiServerAlerts = []string{"APIServerDown", "RollcallAggregatorCutOff", "RollcallWatchFailing"}

// An alertLog is a webhook that records the changes of the alerts without a namespace.
type alertLog struct {
	mu      sync.Mutex
	changes []string // such as "APIServerDown firing"
}

func (l *alertLog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var message struct {
		Alerts []struct {
			Status string
			Labels map[string]string
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range message.Alerts {
		if a.Labels["namespace"] == "" {
			l.changes = append(l.changes, a.Labels["alertname"]+" "+a.Status)
		}
	}
}

// distinct returns the changes without repetitions. Without their ConfigMap, both aggregators send each message.
func (l *alertLog) distinct() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Compact(slices.Clone(l.changes))
}

// problemsOfAPIServer returns the types of an aggregator's problems that concern the API server, and checks that they come first.
func (c *churn) problemsOfAPIServer(a *aggregator, path string) (types []problems.Type) {
	var list problems.List
	if err := json.Unmarshal(a.respond(path).Body.Bytes(), &list); err != nil {
		c.t.Fatal(err)
	}
	for i, p := range list.Problems {
		if slices.Index(problems.Types, p.Type) > slices.Index(problems.Types, problems.WatchFailing) {
			continue
		}
		types = append(types, p.Type)
		if i > 0 && p.Severity == problems.Critical {
			c.t.Errorf("%s follows %+v", p.Type, list.Problems[0])
		}
	}
	return types
}

// wantChart fails unless a built-in alert has a subject, and its chart has series.
func (c *churn) wantChart(alert string) {
	for _, g := range rule.Builtin() {
		for _, r := range g.Rules {
			if r.Alert != alert {
				continue
			}
			subjects := c.subjects(r.Expr)
			if len(subjects) != 1 || len(c.subjects(chartQuery(r, subjects[0]))) == 0 {
				c.t.Errorf("%s has the subjects %v, or an empty chart", alert, subjects)
			}
		}
	}
}

func TestFaultsOfTheAPIServerAreReported(t *testing.T) {
	t.Parallel()
	allDown := func(c *churn, fails bool) { c.setAPIDown(fails) }
	forbidden := watchertest.Status(apierrors.NewForbidden(schema.GroupResource{Resource: "replicasets"}, "", errors.New("no right")))
	for name, tt := range map[string]struct {
		fault  func(c *churn, fails bool)
		length time.Duration
		alert  string
		// first and second are the problems of each aggregator, and ofTeam the problems of a namespace on the first.
		first, second, ofTeam []problems.Type
	}{
		"an outage": {
			allDown, 20 * time.Minute, "APIServerDown",
			[]problems.Type{problems.APIServerDown}, []problems.Type{problems.APIServerDown}, []problems.Type{problems.APIServerDown},
		},
		"a restart": {fault: allDown, length: time.Minute},
		"one aggregator is cut off": {
			func(c *churn, fails bool) { c.apis[0].SetDown(fails) }, 6 * time.Minute, "RollcallAggregatorCutOff",
			[]problems.Type{problems.CutOff}, nil, []problems.Type{problems.CutOff},
		},
		"one kind is refused": {
			func(c *churn, fails bool) {
				for _, api := range c.apis {
					api.Intercept("/apis/apps/v1/replicasets", nil)
					if fails {
						api.Intercept("/apis/apps/v1/replicasets", forbidden)
						api.Cut()
					}
				}
			}, 6 * time.Minute, "RollcallWatchFailing",
			[]problems.Type{problems.WatchFailing}, []problems.Type{problems.WatchFailing}, nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			urls := filepath.Join(t.TempDir(), "urls")
			withStory(t, 0, func(c *churn) {
				received := new(alertLog)
				if err := os.WriteFile(urls, []byte(c.serveReceiver(9094, received)), 0o600); err != nil {
					c.t.Fatal(err)
				}
				c.flags = append(c.flags, "--notify-file="+urls)
				c.replaceAggregatorsInTurn()
				// Rules are evaluated for the full minute. The worst fault is found just after that, and the worst restart just before.
				second := int64(51)
				if tt.alert == "" {
					second = 39
				}
				c.advance((c.second()/60+2)*60 + second)

				tt.fault(c, true)
				var want []string
				if tt.alert != "" {
					want = []string{tt.alert + " firing", tt.alert + " resolved"}
					c.wait(5 * time.Minute)
					if got := received.distinct(); !slices.Equal(got, want[:1]) {
						c.t.Errorf("after five minutes, the receiver has %q, want %q", got, want[:1])
					}
					c.wantChart(tt.alert)
					got := [][]problems.Type{
						c.problemsOfAPIServer(c.all[0], "/api/v1/problem"), c.problemsOfAPIServer(c.all[1], "/api/v1/problem"),
						c.problemsOfAPIServer(c.all[0], "/api/v1/problem/shop"),
					}
					if want := [][]problems.Type{tt.first, tt.second, tt.ofTeam}; !slices.EqualFunc(got, want, slices.Equal) {
						c.t.Errorf("got the problems %q, want %q", got, want)
					}
					c.wait(tt.length - 5*time.Minute)
				} else {
					c.wait(tt.length)
				}

				tt.fault(c, false)
				c.wait(15 * time.Minute)
				if got := received.distinct(); !slices.Equal(got, want) {
					c.t.Errorf("the receiver has %q, want %q", got, want)
				}
				if got := c.problemsOfAPIServer(c.all[0], "/api/v1/problem"); len(got) > 0 {
					c.t.Errorf("the problems %q remain", got)
				}
			})
		})
	}
}
