package memory

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

var (
	measure    = flag.Duration("measure", 0, "how long TestCostOfTwoWeeks measures idle agents; 0 skips that test")
	reportFile = flag.String("report", "", "file to which TestCostOfTwoWeeks appends its tables")
)

const (
	// krrRuns is how often KRR's queries are measured.
	krrRuns = 3
	// sourcesFlag is that of the agents in the manifests.
	sourcesFlag = "--sources=proc"
)

// TestCostOfTwoWeeks is the part two-weeks of make bench. It compares two weeks with one day, and with Prometheus.
// It fails only for a wrong result.
func TestCostOfTwoWeeks(t *testing.T) {
	if *measure == 0 {
		t.Skip("needs -measure")
	}
	in := install(t)
	short := in.startFleet(t, 11, 1, sourcesFlag)
	long := in.startFleet(t, 1, 14, append(twoWeeksFlags(t), sourcesFlag)...)
	prometheus, address := long.startPrometheus(t)
	compareIdle(t, short, long)
	short.stop()
	for node := range short.agents {
		short.kill(t, node)
	}
	long.compareQueries(t)
	long.compareKRR(t, prometheus, address)
}

// compareIdle reports the mean usage of each fleet's agents, after a pause of the same length.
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
	reportTable(t, "| idle agent | 1 day | 14 days | ratio |",
		ratioRow("CPU, millicores", cpu[0], cpu[1]),
		ratioRow("memory, MiB", workingSet[0], workingSet[1]),
		ratioRow("of which anonymous", anonymous[0], anonymous[1]),
	)
}

// ratioRow returns a row with two values and the ratio of the second to the first.
func ratioRow(name string, base, other float64) string {
	return fmt.Sprintf("| %s | %.1f | %.1f | %.2f |", name, base, other, other/base)
}

// reportTable logs a Markdown table, and appends it to the file -report.
func reportTable(t *testing.T, header string, rows ...string) {
	rule := strings.Repeat("|---", strings.Count(header, "|")-1) + "|"
	table := header + "\n" + rule + "\n" + strings.Join(rows, "\n") + "\n"
	t.Log("\n" + table)
	if *reportFile == "" {
		return
	}
	file, err := os.OpenFile(*reportFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(t, err)
	_, err = fmt.Fprintln(file, table)
	must(t, errors.Join(err, file.Close()))
}

func (f *fleet) containers() (all []*container.Container) {
	for _, a := range f.agents {
		all = append(all, a.Container)
	}
	return all
}

// cpuOf returns the milliseconds of CPU that the agents and this process use for some work. It does not use
// container.Measure, whose polling would count as this process's work.
func (f *fleet) cpuOf(t *testing.T, work func() error) float64 {
	before := f.cpuSoFar(t)
	must(t, work())
	return 1000 * (f.cpuSoFar(t) - before).Seconds()
}

func (f *fleet) cpuSoFar(t *testing.T) time.Duration {
	var own syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &own))
	total := time.Duration(own.Utime.Nano() + own.Stime.Nano())
	for _, a := range f.agents {
		cpu, err := a.CPU()
		must(t, err)
		total += cpu
	}
	return total
}

// compareQueries reports the CPU time of queries of 14 days, and of one day.
func (f *fleet) compareQueries(t *testing.T) {
	var rows []string
	graph := func(text string) string { return "query_range?query=" + url.QueryEscape(text) + "&step=1h&" }
	for _, q := range []struct {
		name, request string
		end           int64
	}{
		{"`/api/v1/namespace`", "namespace?step=1h&", f.To},
		// All agents share this machine's cores. With the default timeout of a day, the aggregator might omit the exact peaks.
		{"`/api/v1/top/workloads`", "top/workloads?step=1h&p95=means&timeout=2m&", f.To},
		{"`/api/v1/workload`", "workload?", f.To},
		{"`/api/v1/event`", "event?", f.To},
		{"PromQL: CPU by namespace", graph(cpuByNamespace), time.Now().Unix()},
		{"PromQL: memory by workload", graph(memoryByWorkload), time.Now().Unix()},
	} {
		cpu := func(days int64) float64 {
			address := fmt.Sprintf("%s/api/v1/%sstart=%d&end=%d", f.url(), q.request, q.end-days*day, q.end)
			var body []byte
			used := f.cpuOf(t, func() (err error) {
				body, err = get(t.Context(), address)
				return err
			})
			checkExactPeaks(t, address, body)
			return used
		}
		oneDay := cpu(1)
		twoWeeks := cpu(14)
		rows = append(rows, fmt.Sprintf("| %s | %.0f | %.0f |", q.name, oneDay, twoWeeks))
	}
	reportTable(t, "| CPU of a query, ms | 1 day | 14 days |", rows...)
}

// checkExactPeaks fails the test if a response has peaks of means or with bounds, which cost less than exact ones.
func checkExactPeaks(t *testing.T, address string, body []byte) {
	var response struct{ PeakStep int64 }
	must(t, json.Unmarshal(body, &response))
	if response.PeakStep > slot {
		t.Errorf("%s has the peaks of means over %d s", address, response.PeakStep)
	}
	if bytes.Contains(body, []byte(`"peakAtMost"`)) {
		t.Errorf("%s has peaks that may not be the highest", address)
	}
}

// compareKRR reports the CPU time of KRR's queries, relative to Prometheus'. Both must return the truth.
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
	reportTable(t, "| CPU of KRR's queries, ms | Prometheus | Rollcall | ratio |",
		ratioRow("first", theirs, first),
		ratioRow("repeated", theirs, repeated),
	)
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
