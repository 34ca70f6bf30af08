package simulated

import (
	"archive/tar"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/klauspost/compress/zstd"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// A recording is a fleet that records what it stores and sends.
type recording struct {
	*churn
	receivers string
	annotated []any

	mu       sync.Mutex
	cause    string // the client's request that is running
	calls    []*recordedCall
	messages []json.RawMessage
}

type recordedCall struct {
	released.Call
	client string
}

// TestRecord writes the files of a release into the directory of -record.
func TestRecord(t *testing.T) {
	t.Chdir(t.TempDir()) // The path of its file is part of a rule's key.
	r := &recording{}
	prepare := func(c *churn) {
		r.churn = c
		c.scraping = &scraping{}
		c.monitor("shop", "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		webhooks := c.serveReceiver(9094, http.HandlerFunc(r.serveWebhooks))
		r.receivers = webhooks + "/up\n" + webhooks + "/down\n"
		r.must(os.WriteFile("rules.yaml", []byte(recordedRules), 0o600))
		r.must(os.WriteFile("urls", []byte(r.receivers), 0o600))
		c.flags = append(c.flags, "--scrape", "--alert-trusted-namespaces="+trustedNamespace, "--alert-builtin=false", "--alert-rules=rules.yaml", "--notify-file=urls")
		r.startNodes()
	}
	withChurn(t, 0, 1, func(c *churn) {
		r.playStory()
		r.recordSamples("node", "nodes", "/api/v1/node/%s?")
		r.recordSamples("pod", "pods", "/api/v1/pod?node=%s&")
		r.recordTraffic()
		r.recordDisks()
		r.recordHandover()
		r.recordClusterLog()
		if c.second() != recordedUntil {
			c.t.Fatalf("the recording lasted until second %d, so its files do not match", c.second())
		}
		r.recordConfigMaps()
	}, prepare)
}

func (r *recording) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *recording) locked(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

func (r *recording) serveWebhooks(w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body)
	if req.URL.Path == "/down" {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	r.locked(func() { r.messages = append(r.messages, body) })
}

// listenTo records the calls to the running agent of a node.
func (r *recording) listenTo(n *node) {
	handler := n.handler
	n.answering(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		req.Body = io.NopCloser(bytes.NewReader(body))
		c := &recordedCall{client: identity.ClientOf(req.TLS).Name}
		c.Call = released.Call{Agent: n.name, Method: req.Method, URL: req.URL.RequestURI(), Body: body, Status: http.StatusOK}
		r.locked(func() {
			c.Cause = r.cause
			r.calls = append(r.calls, c)
		})
		handler.ServeHTTP(recordedResponse{w, r, c}, req)
	})
}

type recordedResponse struct {
	http.ResponseWriter
	recording *recording
	call      *recordedCall
}

func (w recordedResponse) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w recordedResponse) WriteHeader(status int) {
	w.recording.locked(func() { w.call.Status = status })
	w.ResponseWriter.WriteHeader(status)
}

func (w recordedResponse) Write(b []byte) (int, error) {
	w.recording.locked(func() { w.call.Response = append(w.call.Response, b...) })
	return w.ResponseWriter.Write(b)
}

// callsWhere returns the recorded calls that match, oldest first.
func (r *recording) callsWhere(match func(*recordedCall) bool) (calls []released.Call) {
	r.locked(func() {
		for _, c := range r.calls {
			if match(c) {
				calls = append(calls, c.Call)
			}
		}
	})
	return calls
}

// requestOfAggregator returns a request with an aggregator's certificate.
func requestOfAggregator(method, target string, body []byte) *http.Request {
	client := identity.Peer{Role: identity.Aggregator, Name: "aggregator"}
	req := httptest.NewRequest(method, target, bytes.NewReader(body))
	req.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{URIs: []*url.URL{client.URI()}}}}
	return req
}

// call sends a request to an agent.
func (r *recording) call(agent, method, target string, body []byte) released.Call {
	w := httptest.NewRecorder()
	r.nodes[agent].handler.ServeHTTP(w, requestOfAggregator(method, target, body))
	if w.Code != http.StatusOK {
		r.t.Fatalf("%s: %d %s", target, w.Code, w.Body)
	}
	return released.Call{Agent: agent, Method: method, URL: target, Body: body, Status: w.Code, Response: w.Body.Bytes()}
}

// get decodes a response of the aggregator.
func (r *recording) get(target string, response any) {
	w := httptest.NewRecorder()
	r.all[0].ServeHTTP(w, httptest.NewRequestWithContext(r.t.Context(), http.MethodGet, target, nil))
	if w.Code != http.StatusOK {
		r.t.Fatalf("%s: %d %s", target, w.Code, w.Body)
	}
	r.must(json.Unmarshal(w.Body.Bytes(), response))
}

// recordSamples joins the responses about the nodes of released.Histories.
func (r *recording) recordSamples(kind, list, pathFormat string) {
	var items []any
	var response map[string]any
	for _, node := range released.Histories {
		params := fmt.Sprintf("start=%s&end=%s&metrics=%s", r.at(0), r.at(recordedUntil-30), strings.Join(model.MetricNames(), ","))
		r.get(fmt.Sprintf(pathFormat, node)+params, &response)
		items = append(items, response[list].([]any)...)
	}
	response[list] = items
	released.Record(r.t, kind+"s.json", response)
}

func (r *recording) recordTraffic() {
	requests := slices.Clone(recordedQueries)
	for _, expression := range recordedExpressions {
		requests = append(requests, "query_range?step=120&query="+url.QueryEscape(expression))
	}
	for _, request := range requests {
		target := fmt.Sprintf("/api/v1/%s&start=%s&end=%s", request, r.at(60), r.at(recordedUntil-71))
		cause, _ := url.QueryUnescape(target)
		r.locked(func() { r.cause = cause })
		r.get(target, new(any))
	}
	r.locked(func() { r.cause = "" })

	first, second := released.Histories[0], released.Histories[1]
	queries := r.callsWhere(func(c *recordedCall) bool {
		return c.Cause != "" && !strings.Contains(c.URL, "node=node-4") && !strings.HasPrefix(c.URL, "/peer/v1/latest")
	})
	// Only the copies of running nodes have open logs, and the aggregator does not read those.
	for _, c := range slices.Clone(queries) {
		if c.Agent != second || strings.Contains(c.URL, "node=") {
			continue
		}
		target, err := url.Parse(c.URL)
		r.must(err)
		params := target.Query()
		params.Set(copies.NodeParam, second)
		target.RawQuery = params.Encode()
		ofCopy := r.call(first, c.Method, target.String(), c.Body)
		ofCopy.Cause = c.Cause
		queries = append(queries, ofCopy)
	}
	updates := func(path string) []released.Call {
		return r.callsWhere(func(c *recordedCall) bool {
			return c.Agent == first && c.Method == http.MethodPost && strings.HasPrefix(c.URL, path)
		})
	}
	transfers := r.callsWhere(func(c *recordedCall) bool {
		return c.client == first && c.Status == http.StatusOK && strings.Contains(c.URL, "node="+released.Departed)
	})
	released.Record(r.t, "traffic.json", map[string]any{
		"time": time.Now().Unix(), "queries": queries, "updates": updates(states.UpdatePath), "transfers": transfers,
		"targetUpdates": updates(targets.Path), "targets": json.RawMessage(r.call(first, http.MethodGet, targets.Path, nil).Response),
	})
}

// recordDisks records the disks of running agents, which is what a crash leaves.
func (r *recording) recordDisks() {
	var archive bytes.Buffer
	out := tar.NewWriter(&archive)
	for _, node := range released.Histories {
		r.archive(out, node, "/")
	}
	r.must(out.Close())
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	r.must(err)
	r.must(os.WriteFile(path.Join(flag.Lookup("record").Value.String(), "ring.tar.zst"), z.EncodeAll(archive.Bytes(), nil), 0o600))
}

func (r *recording) archive(out *tar.Writer, node, dir string) {
	disk := r.nodes[node].disk
	names, err := disk.List(dir)
	r.must(err)
	for _, name := range slices.Sorted(slices.Values(names)) {
		name = path.Join(dir, name)
		info, err := disk.Stat(name)
		r.must(err)
		if info.IsDir() {
			r.archive(out, node, name)
			continue
		}
		content := r.read(disk, name)
		r.must(out.WriteHeader(&tar.Header{Name: path.Join("data", node, name), Mode: 0o600, Size: int64(len(content)), ModTime: info.ModTime()}))
		_, err = out.Write(content)
		r.must(err)
	}
}

func (r *recording) read(disk vfs.FS, name string) []byte {
	f, err := disk.Open(name)
	r.must(err)
	defer f.Close()
	content, err := io.ReadAll(f)
	r.must(err)
	return content
}

// recordedKinds are the kinds that the aggregator watches or writes.
var recordedKinds = []state.Kind{
	state.KindNode, state.KindPod, state.KindEvent, state.KindDeployment, state.KindReplicaSet, state.KindUnscraped, state.KindAlert,
	state.KindAutoscaler,
}

// filter ends before the last segment of the cluster log.
func (r *recording) filter() *state.Filter {
	return &state.Filter{Period: period.Period{From: r.epoch, To: r.epoch + recordedUntil - 30}, Kinds: recordedKinds}
}

func (r *recording) nodeLogs(filter *state.Filter, nodes ...string) map[string]state.Log {
	logs := map[string]state.Log{}
	for _, node := range nodes {
		logs[node] = r.all[0].app.Fleet().Recorder.NodeLog(node, filter)
	}
	return logs
}

func (r *recording) recordHandover() {
	recorder := r.all[0].app.Fleet().Recorder
	w := httptest.NewRecorder()
	changelog.NewHandover(changelog.HandoverConfig{Recorder: recorder}, silent).ServeHTTP(w, requestOfAggregator(http.MethodGet, changelog.HandoverPath, nil))
	filter := r.filter()
	filter.From = r.epoch + restartedAt // The time before is in the cluster log, and not in the handover.
	released.Record(r.t, "handover.json", map[string]any{
		"time": time.Now().Unix(), "stream": w.Body.String(), "filter": filter, "logs": r.nodeLogs(filter, recorder.Nodes()...),
	})
}

func (r *recording) recordClusterLog() {
	agent := released.Histories[0]
	var report copies.Report
	r.must(json.Unmarshal(r.call(agent, http.MethodGet, copies.Path, nil).Response, &report))
	file := report.Cluster[0].Name
	writes := r.callsWhere(func(c *recordedCall) bool {
		return c.Agent == agent && c.Method == http.MethodPost && strings.HasPrefix(c.URL, copies.ClusterPath+"?file="+file+"&")
	})
	kindLogs := map[state.Kind]state.Log{}
	for _, kind := range recordedKinds {
		kindLogs[kind], _ = r.all[0].app.Fleet().Recorder.KindLog(kind, r.filter())
	}
	released.Record(r.t, "cluster.json", map[string]any{
		"time": time.Now().Unix(), "ca": r.authority.Cert.Raw, "file": file,
		"writes": writes, "read": r.call(agent, http.MethodGet, copies.ClusterPath+"?file="+file, nil),
		"filter": r.filter(), "nodeLogs": r.nodeLogs(r.filter(), released.Departed, "node-4"), "kindLogs": kindLogs,
	})
}

// recordConfigMaps lets ten more minutes pass.
func (r *recording) recordConfigMaps() {
	stored := func(key string, store *sharedstate.Memory) map[string][]byte {
		content, _, err := store.Load(r.t.Context())
		r.must(err)
		return map[string][]byte{key: content}
	}
	var alerts, silences struct {
		Data struct{ Alerts, Silences json.RawMessage }
	}
	r.get("/api/v1/alerts", &alerts)
	r.get("/api/v1/silences", &silences)
	register := r.all[0].app.Fleet().Inventory.View().Register
	enabled := map[string]map[string]period.Set{}
	for _, n := range register.Nodes() {
		enabled[n.Name] = map[string]period.Set{"proc": n.Enabled("proc"), "cadvisor": n.Enabled("cadvisor"), "scrape": n.Enabled("scrape")}
	}
	recorded := map[string]any{
		"time": time.Now().Unix(),
		"binaryData": map[string]any{
			"rollcall-register":      stored("register.json.gz", &r.register),
			"rollcall-alerts":        stored("state", &r.alertStates),
			"rollcall-notifications": stored("state", &r.notifications),
		},
		"nodes": register.Nodes(), "since": register.Since(), "enabled": enabled,
		"rules": recordedRules, "alerts": alerts.Data.Alerts, "receivers": r.receivers,
		"annotated": r.annotated, "silences": silences.Data.Silences,
	}
	r.locked(func() {
		recorded["messages"] = r.messages
		r.messages = nil
	})
	r.wait(10 * time.Minute)
	r.locked(func() { recorded["laterMessages"] = r.messages })
	released.Record(r.t, "configmaps.json", recorded)
}
