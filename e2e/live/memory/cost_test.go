package memory

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

var measure = flag.Duration("measure", 0, "how long TestCostOfTwoWeeks measures idle agents; 0 skips that test")

// krrRuns is how often KRR's queries are measured.
const krrRuns = 3

// TestCostOfTwoWeeks compares two weeks with one day, and with Prometheus. It fails only for a wrong result.
func TestCostOfTwoWeeks(t *testing.T) {
	if *measure == 0 {
		t.Skip("needs -measure")
	}
	in := install(t)
	short := in.startFleet(t, 11, 1)
	long := in.startFleet(t, 1, 14, twoWeeksFlags(t)...)
	prometheus, address := long.startPrometheus(t)
	compareIdle(t, short, long)
	short.stop()
	for node := range short.agents {
		short.kill(t, node)
	}
	long.compareQueries(t)
	long.compareKRR(t, prometheus, address)
}

// compareIdle logs the mean usage of each fleet's agents, after a pause of the same length.
func compareIdle(t *testing.T, short, long *fleet) {
	time.Sleep(*measure)
	wait := func() error {
		time.Sleep(*measure)
		return nil
	}
	usage, err := container.Measure(wait, append(short.containers(), long.containers()...)...)
	must(t, err)
	var cpu, workingSet, anonymous [2]float64
	for i, f := range []*fleet{short, long} {
		n := float64(len(f.agents))
		for _, c := range f.containers() {
			size, err := c.Anonymous()
			must(t, err)
			cpu[i] += usage[c].Millicores() / n
			workingSet[i] += usage[c].MiB() / n
			anonymous[i] += float64(size) / (1 << 20) / n
		}
	}
	logRatio(t, "idle agent, millicores", cpu[1], cpu[0])
	logRatio(t, "idle agent, working set in MiB", workingSet[1], workingSet[0])
	logRatio(t, "idle agent, anonymous MiB", anonymous[1], anonymous[0])
}

func logRatio(t *testing.T, what string, value, reference float64) {
	t.Helper()
	t.Logf("%s: %.1f / %.1f = %.2f", what, value, reference, value/reference)
}

func (f *fleet) containers() (all []*container.Container) {
	for _, a := range f.agents {
		all = append(all, a.Container)
	}
	return all
}

// cpuOf returns the milliseconds of CPU that the agents and this process use for some work.
func (f *fleet) cpuOf(t *testing.T, work func() error) float64 {
	own := func() float64 {
		var usage syscall.Rusage
		must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
	}
	before := own()
	usage, err := container.Measure(work, f.containers()...)
	must(t, err)
	total := own() - before
	for _, u := range usage {
		total += u.Milliseconds()
	}
	return total
}

// compareQueries logs the CPU time of queries of 14 days, relative to that of one day.
func (f *fleet) compareQueries(t *testing.T) {
	graph := func(text string) string { return "query_range?query=" + url.QueryEscape(text) + "&step=1h&" }
	for _, q := range []struct {
		name, request string
		end           int64
	}{
		{"namespace", "namespace?step=1h&", f.To},
		{"top", "top/workloads?step=1h&", f.To},
		{"workload", "workload?", f.To},
		{"event", "event?", f.To},
		// These have the gap before the agents' start, so the aggregator does not cache them.
		{"PromQL of rates", graph(cpuByNamespace), time.Now().Unix()},
		{"PromQL with a join", graph(memoryByWorkload), time.Now().Unix()},
	} {
		cpu := func(days int64) float64 {
			address := fmt.Sprintf("%s/api/v1/%sstart=%d&end=%d", f.url(), q.request, q.end-days*day, q.end)
			return f.cpuOf(t, func() error {
				_, err := get(t.Context(), address)
				return err
			})
		}
		oneDay := cpu(1)
		logRatio(t, q.name+", ms", cpu(14), oneDay)
		logRatio(t, q.name+" repeated, ms", cpu(14), oneDay)
	}
}

// compareKRR logs the CPU time of KRR's queries, relative to Prometheus'. Both must return the truth.
func (f *fleet) compareKRR(t *testing.T, prometheus *container.Container, address string) {
	queries := func(server string, run int) func() error {
		checks := f.krrUsage(server, fmt.Sprintf(`, container!="run-%d"`, run))
		return func() error {
			runChecks(t, checks)
			return nil
		}
	}
	var first, repeated, theirs float64
	for run := range krrRuns {
		first += f.cpuOf(t, queries(f.url(), run)) / krrRuns
		repeated += f.cpuOf(t, queries(f.url(), run)) / krrRuns
		usage, err := container.Measure(queries(address, run), prometheus)
		must(t, err)
		theirs += usage[prometheus].Milliseconds() / krrRuns
	}
	logRatio(t, "KRR, ms", first, theirs)
	logRatio(t, "KRR repeated, ms", repeated, theirs)
}

// startPrometheus returns a Prometheus that has the samples of KRR's queries, and its URL.
func (f *fleet) startPrometheus(t *testing.T) (*container.Container, string) {
	program, err := exec.LookPath("prometheus")
	must(t, err)
	dir := t.TempDir()
	config := filepath.Join(dir, "prometheus.yml")
	must(t, os.WriteFile(config, nil, 0o600))
	listen := f.host + ":9090"
	args := []string{"--config.file=" + config, "--storage.tsdb.path=" + filepath.Join(dir, "data"), "--web.listen-address=" + listen, "--web.enable-remote-write-receiver"}
	c, err := container.Start(container.Config{Dir: dir, Program: program, Args: args})
	must(t, err)
	t.Cleanup(func() { must(t, c.Kill()) })
	address := "http://" + listen
	(&agent{Container: c}).eventually(t, "Prometheus", func(ctx context.Context) error {
		_, err := get(ctx, address+"/-/ready")
		return err
	})
	for from := f.From; from < f.To; from += hour {
		body, err := f.writeRequest(from).Marshal()
		must(t, err)
		_, err = send(t.Context(), http.MethodPost, address+"/api/v1/write", bytes.NewReader(s2.EncodeSnappy(nil, body)))
		must(t, err)
	}
	return c, address
}

// writeRequest returns an hour of the samples of KRR's queries.
func (f *fleet) writeRequest(from int64) *prompb.WriteRequest {
	var request prompb.WriteRequest
	add := func(p *pod, metric string, value func(usage) float64) {
		series := prompb.TimeSeries{Labels: []prompb.Label{
			{Name: "__name__", Value: metric}, {Name: "container", Value: "app"}, {Name: "namespace", Value: p.Namespace}, {Name: "pod", Value: p.Name},
		}}
		for at := from; at < from+hour; at += slot {
			switch {
			case p.runs(at):
				series.Samples = append(series.Samples, prompb.Sample{Timestamp: at * 1000, Value: value(p.slots[at])})
			case at == p.life.To:
				series.Samples = append(series.Samples, prompb.Sample{Timestamp: at * 1000, Value: eval.Absent()})
			}
		}
		request.Timeseries = append(request.Timeseries, series)
	}
	for _, p := range f.sizedPods() {
		add(p, cpuTotal, func(u usage) float64 { return float64(u.cpuTotal) / 1e9 })
		add(p, workingSet, func(u usage) float64 { return float64(u.memory) })
	}
	return &request
}
