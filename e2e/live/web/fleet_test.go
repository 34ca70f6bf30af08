package web

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	// The fleet is made of these. Without them here, go test would repeat results of before they changed.
	_ "github.com/rollcall-metrics/rollcall/agent/app"
	_ "github.com/rollcall-metrics/rollcall/aggregator/app"
)

// The fleets run at the same time, so each has its own network; see [runFleet].
const (
	pageNetwork      = 110
	goneNetwork      = 111
	noCopiesNetwork  = 112
	retentionNetwork = 113
	storyNetwork     = 114
)

// A fleet is a running rollcall-fleet.
type fleet struct {
	t           *testing.T
	page, admin string // URLs
	// debug is where the aggregator has the page with its debug pages, agent the page of
	// node-1 alone.
	debug, agent string
	tenants      string // where a namespace's name is a token, by which to see its pods
}

// startFleet runs three nodes with 20 minutes of history.
func startFleet(t *testing.T, network int, flags ...string) *fleet {
	t.Helper()
	return runFleet(t, network, append([]string{"--nodes=3", "--pods=20", "--backfill=20m"}, flags...)...)
}

// runFleet runs rollcall-fleet with one aggregator until the test ends. Its addresses are in
// 127.network.0.0/16, which no other test may use.
//
// It calls t.Parallel once the fleet is ready. The fleets therefore start one at a time, because each
// must be ready within a deadline, and their tests then run side by side.
func runFleet(t *testing.T, network int, flags ...string) *fleet {
	t.Helper()
	program, err := buildFleet()
	if err != nil {
		t.Fatal(err)
	}
	host := fmt.Sprintf("127.%d.255.1", network)
	f := &fleet{t: t, page: "http://" + host + ":8000", admin: "http://" + host + ":8090"}
	cmd := exec.CommandContext(t.Context(), program, "--aggregators=1", fmt.Sprintf("--network=127.%d.0.0/16", network),
		"--listen="+host+":8000", "--admin="+host+":8090", "--data="+t.TempDir())
	cmd.Args = append(cmd.Args, flags...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has ended it
	banner := awaitReady(t, out)
	for _, line := range regexp.MustCompile(`(?m)^(\S+) .* debug (\S+)/debug/`).FindAllStringSubmatch(banner, -1) {
		switch line[1] {
		case "node-1":
			f.agent = line[2]
		case "aggregator-1":
			f.debug = line[2]
		}
	}
	f.tenants = regexp.MustCompile(`with the token shop: (\S+)/`).FindStringSubmatch(banner)[1]
	t.Parallel()
	return f
}

// awaitReady returns what a fleet prints until it is ready. It discards later output, so that the fleet does not block.
func awaitReady(t *testing.T, out io.Reader) string {
	t.Helper()
	var banner strings.Builder
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		banner.WriteString(lines.Text() + "\n")
		if strings.HasPrefix(lines.Text(), "Ctrl-C") {
			go func() { _, _ = io.Copy(io.Discard, out) }()
			return banner.String()
		}
	}
	t.Fatalf("the fleet ended:\n%s", &banner)
	return ""
}

// order posts to the fleet's admin API.
func (f *fleet) order(path string) {
	f.t.Helper()
	f.do(http.MethodPost, f.admin+path, nil)
}

// awaitCopies waits until the fleet has this number of complete copies.
func (f *fleet) awaitCopies(want int) {
	f.t.Helper()
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		var copies struct{ Complete int }
		if f.do(http.MethodGet, f.debug+"/debug/copies?format=json", &copies); copies.Complete == want {
			return
		}
		if time.Since(began) > patience {
			f.t.Fatalf("%d complete copies after %v, want %d", copies.Complete, patience, want)
		}
	}
}

func (f *fleet) do(method, url string, answer any) {
	f.t.Helper()
	req, err := http.NewRequestWithContext(f.t.Context(), method, url, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	resp, err := client.Do(req)
	if err != nil {
		f.t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		f.t.Fatalf("%s: %s", url, resp.Status)
	}
	if answer != nil {
		if err := json.NewDecoder(resp.Body).Decode(answer); err != nil {
			f.t.Fatal(err)
		}
	}
}

// A slot is what a kubelet said in one.
type slot struct {
	Slot     int64
	Entities []struct {
		Namespace, Pod, Container string // empty for the node
		UID                       string
		Start                     int64
		Values                    map[string]uint64
	}
}

// pod returns the name of a pod that node-1 has now.
func (f *fleet) pod(namespace string) string {
	f.t.Helper()
	now := time.Now().Unix()
	for _, e := range f.truth("node-1", now-3*resolution, now-resolution)[0].Entities {
		if e.Namespace == namespace {
			return e.Pod
		}
	}
	f.t.Fatalf("node-1 has no pod in %s", namespace)
	return ""
}

// truth returns what a node's kubelet said.
func (f *fleet) truth(node string, from, to int64) []slot {
	f.t.Helper()
	var answer struct{ Slots []slot }
	f.do(http.MethodGet, fmt.Sprintf("%s/truth?node=%s&from=%d&to=%d", f.admin, url.QueryEscape(node), from, to), &answer)
	return answer.Slots
}
