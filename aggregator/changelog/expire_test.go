package changelog

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func day() time.Duration { return DefaultRetention }

func TestChattyLogsEvictOnlyThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := watching(Config{Budget: 1 << 20}, pod("last", "dead", "Running", 1), pod("steady", "busy", "Running", 1))
		r.Replace(state.KindDeployment, []Change{resource(state.KindDeployment, "web", "1", 1)})
		r.Replace(state.KindJob, []Change{resource(state.KindJob, "steady", "1", 1)})
		time.Sleep(time.Second)
		r.Record(deleted(pod("last", "", "", 2)))
		r.Record(resource(state.KindDeployment, "web", "2", 2))
		for i := range 4000 {
			time.Sleep(time.Second)
			for _, c := range []Change{resource(state.KindJob, strconv.Itoa(i), "1", 3), pod(strconv.Itoa(i), "busy", "Running", 3)} {
				r.Record(c)
				r.Record(deleted(c))
			}
		}
		checkSizes(t, r)
		expect(t, "Deployments", kindLog(r, state.KindDeployment), "[0,4002) web: 1@0 2@1")
		expect(t, "dead node", r.NodeLog("dead", nil), "[0,4002) last: Running@0 end@1")

		jobs, gaps := r.KindLog(state.KindJob, nil)
		from := jobs.Watched.Bounds().From
		if len(gaps) != 1 || gaps[0].From != epoch || gaps[0].To != from || !strings.Contains(gaps[0].Reason, "share of the 1 MiB") {
			t.Errorf("the log starts at %d, and its gaps are %s", from-epoch, showGaps(gaps))
		}
		for what, l := range map[string]state.Log{"Jobs": jobs, "busy node": r.NodeLog("busy", nil)} {
			// One object per watched second, and the steady one.
			if n := len(l.Histories); int64(n) != l.Watched.Seconds()+1 || n < 500 || n > 2000 {
				t.Errorf("%s: %d histories in %d s", what, n, l.Watched.Seconds())
			}
		}
	})
}

func TestHistoryOfOneNodeIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := watching(Config{})
		for i := range 2 * nodeBudget / objectSize(pod("p", "a", "", 0).Object) {
			time.Sleep(time.Second)
			r.Record(pod("p", "a", strconv.Itoa(i), 0))
		}
		if r.bytes > nodeBudget || r.bytes < nodeBudget/2 {
			t.Errorf("the node has %d bytes", r.bytes)
		}
		now := time.Now().Unix()
		r.sweep(now, 10)
		earlier, later := r.Evicted("a", 0), r.Evicted("a", now-20)
		if !earlier || later || r.nodes["a"].tight {
			t.Errorf("evicted earlier: %t, later: %t, tight: %t; want only the first", earlier, later, r.nodes["a"].tight)
		}
	})
}

func TestAge(t *testing.T) {
	for name, c := range map[string]struct {
		cfg    Config
		age    time.Duration
		reason string
	}{
		"retention": {Config{}, time.Hour, "retention"},
		"off":       {Config{Off: true}, offAge, "--record-states"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := watching(c.cfg, pod("p", "a", "Running", 1))
				r.Replace(state.KindJob, []Change{resource(state.KindJob, "j", "1", 1)})
				go r.Run(t.Context(), func() time.Duration { return time.Hour })
				time.Sleep(time.Second)
				r.Record(resource(state.KindJob, "j", "2", 2))
				r.Record(deleted(pod("p", "", "", 3)))
				time.Sleep(c.age - time.Second)
				if l := kindLog(r, state.KindJob); len(l.Histories[0].Versions) != 2 {
					t.Errorf("before the limit: %s", show(l))
				}
				time.Sleep(2 * sweepInterval)
				l, gaps := r.KindLog(state.KindJob, nil)
				if !strings.HasPrefix(show(l), "[2,") || !strings.HasSuffix(show(l), " j: 2@1") || !strings.Contains(showGaps(gaps), c.reason) {
					t.Errorf("after the limit: %s, with gaps %s", show(l), showGaps(gaps))
				}
				time.Sleep(day())
				if l := r.NodeLog("a", nil); len(r.Nodes()) != 0 || l.Watched.Bounds().From != epoch+2 {
					t.Errorf("after a day, the nodes are %v, and the deleted one has %s", r.Nodes(), show(l))
				}
				checkSizes(t, r)
			})
		})
	}
}
