package changelog

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const daySeconds = 86400

func TestBudgetFollowsRetention(t *testing.T) {
	for name, tt := range map[string]struct {
		cfg       Config
		days, mib int
	}{
		"a day":             {Config{MaxBudget: MaxBudget(1000 << 20)}, 1, 64},
		"three days":        {Config{MaxBudget: MaxBudget(1000 << 20)}, 3, 192},
		"two weeks":         {Config{MaxBudget: MaxBudget(1000 << 20)}, 14, 200},
		"unknown retention": {Config{MaxBudget: MaxBudget(1000 << 20)}, 0, 200},
		"little memory":     {Config{MaxBudget: MaxBudget(100 << 20)}, 14, 64},
		"no memory limit":   {Config{MaxBudget: MaxBudget(math.MaxInt64)}, 14, 512},
		"fixed":             {Config{Budget: 10 << 20}, 14, 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := New(tt.cfg)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			r.Run(ctx, func() time.Duration { return time.Duration(tt.days) * DefaultRetention })
			if r.budget != tt.mib<<20 {
				t.Errorf("%s: %d MiB, want %d", name, r.budget>>20, tt.mib)
			}
		})
	}
}

// controllers record the versions that Kubernetes' controllers write.
type controllers struct {
	*Recorder
	serial uint64
}

func newControllers(cfg Config) *controllers {
	c := &controllers{Recorder: watching(cfg)}
	for _, kind := range []state.Kind{state.KindDeployment, state.KindReplicaSet, state.KindCronJob, state.KindJob} {
		c.Replace(kind, nil)
	}
	return c
}

// set records a version. A nil resource is a deletion.
func (c *controllers) set(kind state.Kind, name string, r *state.Resource) {
	c.serial++
	change := resource(kind, name, "", c.serial)
	change.Object = &state.Object{Resource: r, Labels: state.Labels{
		{"app.kubernetes.io/instance", name}, {"app.kubernetes.io/managed-by", "Helm"}, {"app.kubernetes.io/name", name},
	}}
	if r == nil {
		change = deleted(change)
	}
	c.Record(change)
}

// withSeries returns a resource with a number of series, and three more for each condition. The callers'
// numbers are those of package resources.
func (c *controllers) withSeries(metric string, series int, conditions ...string) *state.Resource {
	r := new(state.Resource)
	for i := range series {
		r.Samples = append(r.Samples, state.Sample{Metric: fmt.Sprint(metric, "_", i)})
	}
	r.Samples[0].Value = float64(c.serial)
	for _, condition := range conditions {
		for _, status := range []string{"true", "false", "unknown"} {
			labels := state.Labels{{"condition", condition}, {"reason", "ReplicaSetUpdated"}, {"status", status}}
			r.Samples = append(r.Samples, state.Sample{Metric: metric, Labels: labels})
		}
	}
	return r
}

// rollOut records 10 versions of a Deployment and 20 of its ReplicaSets, as for about three replicas.
func (c *controllers) rollOut(name string, revision int64) {
	for range 10 {
		d := c.withSeries("kube_deployment_status_replicas_ready", 11, "Available", "Progressing")
		d.Revision = fmt.Sprint(revision)
		d.Images = []string{"registry.example/" + name + ":" + d.Revision}
		c.set(state.KindDeployment, name, d)
		for _, of := range []int64{revision - 1, revision} {
			c.set(state.KindReplicaSet, fmt.Sprint(name, "-", of), c.withSeries("kube_replicaset_status_replicas", 6))
		}
	}
}

// runJob records one run of a CronJob, which keeps three Jobs.
func (c *controllers) runJob(minute int64) {
	job := func(minute int64) string { return fmt.Sprint("remind-", 29_000_000+minute) }
	for _, series := range []int{6, 7, 7, 7, 11} {
		c.set(state.KindJob, job(minute), c.withSeries("kube_job_status_succeeded", series))
	}
	c.set(state.KindJob, job(minute-3), nil)
	for range 2 {
		c.set(state.KindCronJob, "remind", c.withSeries("kube_cronjob_status_active", 6))
	}
}

// run records a CronJob that runs every minute, and Deployments with a rollout each day.
func (c *controllers) run(fromMinute, toMinute, deployments int64) {
	for minute := fromMinute; minute < toMinute; minute++ {
		at(60 * minute)
		c.runJob(minute)
		if app := minute % 1440; app < deployments {
			c.rollOut(fmt.Sprint("app-", app), 1+minute/1440)
		}
		if minute%60 == 0 {
			c.sweep(time.Now().Unix(), 14*daySeconds)
		}
	}
}

// expectHistory checks the number of rollouts, and that only some kinds lack time, all of which names the limit.
func (c *controllers) expectHistory(t *testing.T, p period.Period, rollouts int, cutShort []state.Kind) {
	t.Helper()
	var list events.List
	for _, kind := range []state.Kind{state.KindDeployment, state.KindReplicaSet, state.KindCronJob, state.KindJob} {
		log, gaps := c.KindLog(kind, &state.Filter{Period: p, Kinds: []state.Kind{kind}})
		t.Logf("%s: %.1f days in %d MiB", kind, float64(log.Watched.Seconds())/daySeconds, c.kinds[kind].log.bytes>>20)
		unexplained := period.Of(p).Subtract(log.Watched)
		for _, g := range gaps {
			if strings.Contains(g.Reason, "raise --state-budget") {
				unexplained = unexplained.Subtract(period.Of(g.Period))
			}
		}
		if len(unexplained) > 0 || (len(gaps) > 0) != slices.Contains(cutShort, kind) {
			t.Errorf("%s: watched %v, gaps %v", kind, log.Watched, gaps)
		}
		request := events.Request{Period: p, Limit: 1}
		err := request.Run(&state.Source{Log: log}, func(record []byte) error { return list.Add(record, 1) })
		if err != nil {
			t.Fatal(err)
		}
	}
	if list.Total != rollouts {
		t.Errorf("%d rollouts, want %d", list.Total, rollouts)
	}
}

func TestLongHistoryOutlastsAggregators(t *testing.T) {
	longHistory{Config{Budget: 1 << 20}, 2, 2, []state.Kind{state.KindCronJob, state.KindJob}}.run(t)
}

func TestLongHistoryOutlastsAggregators_Slow(t *testing.T) {
	testenv.Slow(t, "encodes and decodes 200,000 changes")
	for name, tt := range map[string]longHistory{
		"a limit of 1Gi": {Config{MaxBudget: MaxBudget(921 << 20)}, 14, 100, []state.Kind{state.KindJob}},
		"a limit of 2Gi": {Config{MaxBudget: MaxBudget(1843 << 20)}, 14, 100, nil},
	} {
		t.Run(name, tt.run)
	}
}

// A longHistory is a test in which two aggregators restore the history of their predecessor.
type longHistory struct {
	cfg               Config
	days, deployments int64
	// cutShort lists the kinds that exceed the budget.
	cutShort []state.Kind
}

func (tt longHistory) run(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newControllers(tt.cfg)
		minutes := tt.days * 1440
		whole := period.Period{From: epoch, To: epoch + 60*(minutes-1)}
		rollouts := int((tt.days - 1) * tt.deployments) // The first revision is not a rollout.
		// Each file replaces the previous one, so the last two suffice.
		c.run(0, minutes-70, tt.deployments)
		s := newShelf(t)
		s.nodes.retention = func() time.Duration { return 15 * DefaultRetention } // The outages add time.
		_, stop := s.start(c.Recorder)
		c.run(minutes-70, minutes, tt.deployments)
		stop()
		c.expectHistory(t, whole, rollouts, tt.cutShort)
		for range 2 {
			time.Sleep(10 * time.Minute)
			c = newControllers(tt.cfg)
			a, stop := s.start(c.Recorder)
			time.Sleep(time.Minute)
			stop()
			c.expectHistory(t, whole, rollouts, tt.cutShort)
			t.Logf("the file takes %d KiB", a.file.bytes>>10)
		}
	})
}
