package kubectl

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// bareCluster returns the kubeconfig of a mock API server without Rollcall. Only node-0 has the label
// pool=web, and a pod. refused lists forbidden requests, such as "watch pods". Other kinds are forbidden too.
func bareCluster(t *testing.T, nodes int, refused ...string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("the trial sent %s %s", r.Method, r.URL)
		}
		w.Header().Set("Content-Type", "application/json")
		verb, resource := "list", path.Base(r.URL.Path)
		node, proxied := strings.CutSuffix(r.URL.Path, "/proxy/stats/summary")
		switch {
		case proxied:
			verb, resource = "get", "nodes/proxy"
		case r.URL.Query().Has("watch"):
			verb = "watch"
		}
		switch {
		case slices.Contains(refused, verb+" "+resource), !slices.Contains([]string{"nodes", "pods", "nodes/proxy"}, resource):
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","code":403}`)
		case proxied && slices.Contains(refused, "by "+path.Base(node)):
			http.Error(w, "Forbidden (user=apiserver)", http.StatusForbidden)
		case proxied:
			fmt.Fprint(w, mockSummary(path.Base(node)))
		case verb == "watch":
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		default:
			fmt.Fprint(w, mockList(resource, nodes, strings.Contains(r.Header.Get("Accept"), "PartialObjectMetadata")))
		}
	}))
	t.Cleanup(server.Close)
	return kubeconfig(t, server.URL)
}

func mockList(resource string, nodes int, metadataOnly bool) string {
	kind, version := "PodList", "v1"
	items := []string{`{"metadata":{"namespace":"shop","name":"cart","uid":"u1","resourceVersion":"1"},
		"spec":{"nodeName":"node-0","containers":[{"name":"app","resources":{"requests":{"cpu":"750m"}}}]},"status":{"phase":"Running"}}`}
	if resource == "nodes" {
		kind, items = "NodeList", nil
		for i := range nodes {
			items = append(items, fmt.Sprintf(`{"metadata":{"name":"node-%d","uid":"n%[1]d","resourceVersion":"1","labels":{"pool":%q}}}`, i, []string{"web", "batch"}[min(i, 1)]))
		}
	}
	if metadataOnly {
		kind, version = "PartialObjectMetadataList", "meta.k8s.io/v1"
	}
	return fmt.Sprintf(`{"kind":%q,"apiVersion":%q,"metadata":{"resourceVersion":"1"},"items":[%s]}`, kind, version, strings.Join(items, ","))
}

func mockSummary(node string) string {
	usage := fmt.Sprintf(`"startTime":"2020-01-01T00:00:00Z","cpu":{"time":%q,"usageNanoCores":250000000,"usageCoreNanoSeconds":%d},
		"memory":{"time":%[1]q,"workingSetBytes":67108864}`, time.Now().UTC().Format(time.RFC3339), time.Now().Unix()*250_000_000)
	var pods string
	if node == "node-0" {
		pods = `{"podRef":{"namespace":"shop","name":"cart","uid":"u1"},` + usage + `,"containers":[{"name":"app",` + usage + `}]}`
	}
	return fmt.Sprintf(`{"node":{"nodeName":%q,%s},"pods":[%s]}`, node, usage, pods)
}

// startTry runs the command until the end of the test, and returns its address.
func startTry(t *testing.T, args ...string) string {
	ctx, cancel := context.WithCancel(t.Context())
	out, into := io.Pipe()
	var progress strings.Builder
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, &options{out: into, err: &progress, now: time.Now}, "v1.2.3", append([]string{"try", "--port", "0"}, args...))
		into.Close()
	}()
	t.Cleanup(func() {
		cancel()
		if code := <-code; code != 0 || !strings.HasSuffix(progress.String(), afterTry) {
			t.Errorf("exit code %d", code)
		}
		t.Log(progress.String())
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSuffix(strings.Fields(line)[1], "/")
}

// awaitResponse repeats a request until its status and body contain all the texts.
func awaitResponse(t *testing.T, address, host string, texts ...string) {
	t.Helper()
	c := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for deadline := time.Now().Add(40 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
		req.Host = host
		resp, err := c.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		got := resp.Status + " " + string(body)
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) }) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: got %s, want %q", address, got, texts)
		}
	}
}

func TestTry(t *testing.T) {
	address := startTry(t, "--kubeconfig", bareCluster(t, 3))
	awaitResponse(t, address+"/api/v1/node?latest=true", "", `"answered":3,"complete":true`, `"cpu":250`, `"memory":67108864`)
	awaitResponse(t, address+"/api/v1/pod/shop?latest=true", "", `"cart"`, `"cpu":250`)
	awaitResponse(t, address+"/api/v1/query?query=kube_pod_container_resource_requests", "", `"0.75"`)
	awaitResponse(t, address+"/api/v1/query?query=kube_deployment_created", "", "kubectl auth can-i list deployments.apps -A")
	awaitResponse(t, address+"/", "", "200 OK")
	awaitResponse(t, address+"/api/v1/node", "rebound.example", "403 Forbidden")
}

func TestTryWithSelector(t *testing.T) {
	address := startTry(t, "--kubeconfig", bareCluster(t, 3), "-l", "pool=web")
	awaitResponse(t, address+"/api/v1/node?latest=true", "", `"expected":3`, `"answered":1,"complete":false`, "does not match --selector pool=web")
}

func TestTryFails(t *testing.T) {
	for name, c := range map[string]struct {
		nodes         int
		refused, args []string
		want          string
	}{
		"no proxy":       {3, []string{"get nodes/proxy"}, nil, "\n  kubectl auth can-i get nodes --subresource=proxy --kubeconfig "},
		"no nodes":       {3, []string{"list nodes"}, nil, "\n  kubectl auth can-i list nodes --kubeconfig "},
		"no watch":       {3, []string{"watch pods", "get nodes/proxy"}, []string{"--as", "Jo Doe"}, " --as 'Jo Doe'\n  kubectl auth can-i get nodes"},
		"no pods":        {3, []string{"list pods"}, nil, "\n  kubectl auth can-i list pods -A "},
		"empty cluster":  {0, nil, nil, "the cluster has no nodes"},
		"too many nodes": {501, nil, nil, "at most 500 nodes, not 501: select fewer with --selector"},
		// The refusal of a kubelet is not a missing right, which would be reported first.
		"kubelet refuses": {501, []string{"by node-500"}, nil, "at most 500 nodes"},
		"no match":        {3, nil, []string{"-l", "pool=db"}, "none of the 3 nodes matches --selector pool=db"},
		"bad selector":    {3, nil, []string{"-l", "a=("}, "--selector: "},
		"a namespace":     {3, nil, []string{"-n", "shop"}, "--namespace does not apply to try"},
	} {
		t.Run(name, func(t *testing.T) {
			got := call(t.Context(), false, append([]string{"try", "--port", "0", "--kubeconfig", bareCluster(t, c.nodes, c.refused...)}, c.args...)...)
			if !strings.Contains(got, c.want) || !strings.HasSuffix(got, "(1)\n") {
				t.Errorf("got %s, want %q", got, c.want)
			}
		})
	}
}

func TestTryEndsWithTheManualsCommand(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/install.md")
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`(?m)^helm install .*\n`).Find(manual)
	if command == nil || !strings.Contains(afterTry, string(command)) {
		t.Errorf("the trial does not end with the manual's command %q", command)
	}
}
