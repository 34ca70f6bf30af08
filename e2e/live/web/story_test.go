package web

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// TestStory_Slow explains the incidents of the demo with the page alone.
func TestStory_Slow(t *testing.T) {
	testenv.Slow(t, "runs a browser and a fleet in real time")
	b, f := openTab(t, notFound, "status of 400", "ERR_CONNECTION"), runFleet(t, storyNetwork, "--story")
	var response struct{ Incidents []incident }
	f.do(http.MethodGet, f.admin+"/story", &response)
	for _, part := range []struct {
		name string
		test func(*tab, *story)
	}{
		{"tutorial", testTutorial},
		{"who caused the spike", testSpike},
		{"what happened at night", testNight},
		{"why the node died", testDeadNode},
		{"what is wrong now", testProblems},
		{"which alerts are firing", testAlerts},
		{"alerts whose faults are not current", testAlertMarks},
		{"which alerts are silenced", testSilences},
		{"which alerts do many SLOs have", testManySLOs},
		{"which rules are replaced", testTwins},
		{"links of alerts", testAlertLinks},
		{"how full is the volume", testVolume},
		{"when is the next kill", testLeak},
		{"what is wasted", testWaste},
		{"will it fit", testCapacity},
		{"why is it slow", testThrottled},
		{"did the rollout make it worse", testRollout},
		{"which service fails most", testHealth},
		{"how to undo a rollout", testUndo},
		{"why it does not scale", testAutoscaler},
		{"which endpoint fails", testEndpoint},
		{"units of traffic in Query", testTrafficUnits},
		{"one verdict on a rollout", testVerdictOnce},
		{"figures stay with their units", testUnbrokenFigures},
		{"legend of ended series", testEndedSeries},
		{"why is a target down", testTargets},
		{"find a gone pod", testGonePod},
		{"query", testQuery},
		{"units and instant queries", testQueryKinds},
		{"find a metric", testFindMetric},
		{"split by a label", testSplit},
		{"suggested sums", testSuggestedSums},
		{"compare expressions and periods", testCompare},
		{"small numbers", testSmallNumbers},
		{"peaks of long charts", testLongPeaks},
		{"peaks of replaced pods", testReplacedPeaks},
		{"metrics of a workload", testWorkloadMetrics},
		{"series and limits", testSeriesUsage},
		{"series of omitted targets", testOmittedTargets},
		{"unknown growth of series", testUnknownGrowth},
		{"growth of series by application", testGrowthByApplication},
		{"growth in a smaller target", testGrowthInSmallerTarget},
		{"overview of the cluster", testOverview},
		{"files as in the plugin", testCSV},
		{"cells of files", testCSVCells},
		{"skip a table", testSkipTable},
		{"a warning appears once", testWarningOnce},
		{"times as in the plugin", testSharedTimes},
		{"names as in kubectl", testKubectlNames},
		{"one start of an alert", testAlertStart},
		{"times in warnings", testWarningTimes},
		{"groups of nodes", testNodeGroups},
		{"filter", testFilter},
		{"one ranking for a day", testOneRanking},
		{"rows on demand", testRowsOnDemand},
		{"nothing to find", testAbsence},
		{"time field", testTimeField},
		{"order and zone in links", testSharedLink},
		{"markup in messages", testMessages},
		{"tenant", testStoryTenant},
		{"pictures", testStoryPictures},
		{"lost aggregator", testLostAggregator}, // last, because it stays away
	} {
		t.Run(part.name, func(t *testing.T) {
			mine := *f
			mine.t = t
			part.test(&tab{t, b.ctx}, &story{&mine, response.Incidents})
		})
	}
}

// An incident is an entry of the fleet's /story. Times are in Unix seconds.
type incident struct {
	Name                                                string
	At, From, To                                        int64
	Namespace, Pod, Container, Node, Claim, Replacement string
	Workload                                            struct{ Kind, Name string }
}

func (i incident) podPath() string { return "/#/pod/" + i.Namespace + "/" + i.Pod }

func (i incident) workloadPath() string {
	return "/#/workload/" + i.Namespace + "/" + i.Workload.Kind + "/" + i.Workload.Name
}

// around returns the parameters of the 30 minutes around the incident.
func (i incident) around() string { return fmt.Sprintf("?start=%d&end=%d", i.At-900, i.At+900) }

// typed returns the incident's time as a user would type it.
func (i incident) typed() string {
	at := time.Unix(i.At, 0)
	if time.Since(at) > 22*time.Hour { // the time of day may have recurred
		return at.Format("2006-01-02 15:04")
	}
	return at.Format("15:04")
}

// A story is a fleet that runs the demo.
type story struct {
	*fleet
	incidents []incident
}

func (s *story) incident(name string) incident {
	s.t.Helper()
	for _, i := range s.incidents {
		if i.Name == name {
			return i
		}
	}
	s.t.Fatalf("the story has no incident %s", name)
	return incident{}
}

// usage returns each pod's values of a metric in a period, oldest first. keep selects the pods.
func (s *story) usage(metric string, from, to int64, keep func(namespace, pod, node string) bool) map[string][]uint64 {
	s.t.Helper()
	pods := map[string][]uint64{}
	for _, node := range []string{"node-1", "node-2", "node-3", "node-4", "node-5"} {
		for _, slot := range s.truth(node, from, to) {
			// A pod's own value counts only if none of its containers has one.
			sums, containers := map[string]uint64{}, map[string]uint64{}
			for _, e := range slot.Entities {
				switch value, ok := e.Values[metric]; {
				case !ok || e.Pod == "" || !keep(e.Namespace, e.Pod, node):
				case e.Container == "":
					sums[e.Pod] = value
				default:
					containers[e.Pod] += value
				}
			}
			maps.Copy(sums, containers)
			for pod, sum := range sums {
				pods[pod] = append(pods[pod], sum)
			}
		}
	}
	return pods
}

func mean(values []uint64) uint64 {
	var sum uint64
	for _, v := range values {
		sum += v
	}
	return sum / uint64(len(values))
}

func clock(second int64) string { return time.Unix(second, 0).Format(time.TimeOnly) }

// options returns the parameters in the fragment of the page's URL.
func (b *tab) options() url.Values {
	b.t.Helper()
	_, query, _ := strings.Cut(eval[string](b, hash), "?")
	values, err := url.ParseQuery(query)
	b.must(err)
	return values
}

// period returns the absolute time range in the page's URL.
func (b *tab) period() (from, to int64) {
	b.t.Helper()
	options := b.options()
	from, err := strconv.ParseInt(options.Get("start"), 10, 64)
	b.must(err)
	to, err = strconv.ParseInt(options.Get("end"), 10, 64)
	b.must(err)
	return from, to
}
