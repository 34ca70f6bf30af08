package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// trialPolicy audits every request of the users who run kubectl rollcall try.
const trialPolicy = `
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- {level: Metadata, userGroups: ["system:serviceaccounts:default"]}
`

// kubeconfigOf creates a service account with a ClusterRole, and returns the path of its kubeconfig.
func (u *usage) kubeconfigOf(account, role string) string {
	u.Helper()
	u.kubectl(nil, "create", "serviceaccount", account)
	u.kubectl(nil, "create", "clusterrolebinding", account, "--clusterrole="+role, "--serviceaccount=default:"+account)
	cfg, err := clientcmd.LoadFromFile(u.c.Kubeconfig)
	if err != nil {
		u.Fatal(err)
	}
	cfg.AuthInfos[cfg.Contexts[cfg.CurrentContext].AuthInfo] = &api.AuthInfo{Token: strings.TrimSpace(u.kubectl(nil, "create", "token", account))}
	file := filepath.Join(u.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*cfg, file); err != nil {
		u.Fatal(err)
	}
	return file
}

// trial runs kubectl rollcall try as a user who may do everything.
func (u *usage) trial() {
	ctx, cancel := context.WithTimeout(u.Context(), 3*patience)
	defer cancel()
	cmd := u.c.Plugin(ctx, u.kubeconfigOf("curious", "cluster-admin"), "try", "--port=0")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		u.Fatal(err)
	}
	began := time.Now()
	if err := cmd.Start(); err != nil {
		u.Fatal(err)
	}
	u.Cleanup(func() {
		_ = cmd.Wait() // After a failure, the end of the context has killed it.
		u.Logf("standard error:\n%s", &stderr)
	})
	stdout := bufio.NewReader(pipe)
	line, err := stdout.ReadString('\n')
	server := regexp.MustCompile(`http://127\.0\.0\.1:\d+`).FindString(line)
	if server == "" {
		u.Fatalf("the first line has no address: %q, %v", line, err)
	}
	u.Logf("printed its address after %v", time.Since(began).Round(10*time.Millisecond))
	u.eventually("values of all nodes", func(ctx context.Context) error { return hasAllNodes(ctx, server) })
	u.Logf("values of all nodes after %v", time.Since(began).Round(10*time.Millisecond))
	u.eventually("PromQL has the pod", func(ctx context.Context) error { return hasTill(ctx, server) })
	u.Logf("PromQL has the pod after %v", time.Since(began).Round(10*time.Millisecond))

	browser := &http.Client{Transport: asBrowser{plainClient().Transport}}
	if err := errors.Join(
		expect(ctx, browser, server+"/", "", http.StatusOK, "<title>Rollcall"),
		expect(ctx, plainClient(), server+"/api/v1/workload/shop?window=5m", "", http.StatusOK, `"till"`),
	); err != nil {
		u.Error(err)
	}
	u.equalsMetricsServer(server)

	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		u.Fatal(err)
	}
	rest, err := io.ReadAll(stdout)
	if err := errors.Join(err, cmd.Wait()); err != nil || !strings.Contains(string(rest)+stderr.String(), "install") {
		u.Errorf("after Ctrl-C: %q, %v; want success, and how to install Rollcall", rest, err)
	}
	u.onlyReads("system:serviceaccount:default:curious")
}

// onlyReads checks that a user has read kubelets' summaries, and has sent nothing but reads.
func (u *usage) onlyReads(user string) {
	requests := map[string]int{}
	summaries := u.audited(func(e auditEvent) bool {
		if e.User.Username != user {
			return false
		}
		requests[e.Verb+" "+strings.TrimSuffix(e.ObjectRef.Resource+"/"+e.ObjectRef.Subresource, "/")]++
		summary := strings.Contains(e.RequestURI, "/proxy/stats/summary")
		if !slices.Contains([]string{"get", "list", "watch"}, e.Verb) || e.ObjectRef.Subresource != "" && !summary {
			u.Errorf("audited: %s %s", e.Verb, e.RequestURI)
		}
		return summary
	})
	if summaries == 0 {
		u.Error("the audit log has no request for a summary")
	}
	u.Logf("audit events: %v", requests)
}

// equalsMetricsServer compares a server's samples with metrics-server's values. The two read the
// kubelets at different times, so only the measurements that both have seen can be compared.
func (u *usage) equalsMetricsServer(server string) {
	theirs := newBook(false)
	var agreed agreement
	u.eventually("CPU and memory of a node and of a container that both have seen", func(ctx context.Context) error {
		if err := theirs.ask(ctx, u.metrics); err != nil {
			return err
		}
		memory, err := rawSamples(ctx, server, "memory_working_set_bytes")
		if err != nil {
			return err
		}
		cpu, err := rawSamples(ctx, server, "cpu_usage_seconds_total")
		if err != nil {
			return err
		}
		agreed = agreement{}
		for w, answers := range theirs.answers {
			for at, a := range answers {
				agreed.add(w, at, a, memory[w], cpu[w])
			}
		}
		if agreed.nodeRates == 0 || agreed.containerRates == 0 || agreed.workingSets < 8 {
			return fmt.Errorf("%+v; Rollcall has samples of %v", agreed, slices.Collect(maps.Keys(memory)))
		}
		return nil
	})
	u.Logf("compared %d working sets, and the CPU of nodes %d times and of containers %d times", agreed.workingSets, agreed.nodeRates, agreed.containerRates)
	for _, text := range agreed.wrong {
		u.Error(text)
	}
}

// An agreement counts the values of metrics-server that were compared, and lists the differences.
type agreement struct {
	workingSets, nodeRates, containerRates int
	wrong                                  []string
}

// add compares one value of metrics-server with the samples of the same measurements, if any.
func (g *agreement) add(w who, at time.Time, theirs answered, memory, cpu []promPoint) {
	end := float64(at.Unix())
	workingSet, ok := sampleNear(memory, end, 0.5)
	if !ok || !theirs.alone {
		return
	}
	g.workingSets++
	if int64(workingSet) != theirs.memory {
		g.wrong = append(g.wrong, fmt.Sprintf("%v at %v: %.0f bytes, but metrics-server has %d", w, at, workingSet, theirs.memory))
	}
	// Timestamps are cut to seconds, but metrics-server's window is not.
	window := theirs.window.Seconds()
	first, hasFirst := sampleNear(cpu, end-window, 1)
	last, hasLast := sampleNear(cpu, end, 0.5)
	if !hasFirst || !hasLast || window < 5 {
		return
	}
	if w.node != "" {
		g.nodeRates++
	} else {
		g.containerRates++
	}
	if cores := (last - first) / window; math.Abs(cores-theirs.cpu) > 0.0002+0.001*theirs.cpu {
		g.wrong = append(g.wrong, fmt.Sprintf("%v at %v: %.5f cores, but metrics-server has %.5f", w, at, cores, theirs.cpu))
	}
}

// sampleNear returns the value of the sample that is less than slack seconds from at.
func sampleNear(samples []promPoint, at, slack float64) (float64, bool) {
	for _, p := range samples {
		if math.Abs(p.at-at) < slack {
			return p.value, true
		}
	}
	return 0, false
}

// rawSamples returns the recent samples of node_NAME and container_NAME.
func rawSamples(ctx context.Context, server, name string) (map[who][]promPoint, error) {
	samples := map[who][]promPoint{}
	for _, query := range []string{"node_" + name + "[10m]", "container_" + name + `{container!=""}[10m]`} {
		r, err := queryAt(ctx, server, query, time.Now())
		if err != nil {
			return nil, err
		}
		for _, series := range r.Data.Result {
			w := who{namespace: series.Metric["namespace"], pod: series.Metric["pod"], container: series.Metric["container"]}
			if w.pod == "" {
				w.node = series.Metric["node"]
			}
			samples[w] = append(samples[w], series.Values...)
		}
	}
	return samples, nil
}

// trialRefused runs kubectl rollcall try as a user who may watch nodes and pods, but not use the node proxy.
func (u *usage) trialRefused() {
	u.kubectl(nil, "create", "clusterrole", "watcher", "--verb=get,list,watch", "--resource=nodes,pods")
	kubeconfig := u.kubeconfigOf("modest", "watcher")
	ctx, cancel := context.WithTimeout(u.Context(), patience)
	defer cancel()
	out, err := u.c.Plugin(ctx, kubeconfig, "try", "--port=0").CombinedOutput()
	u.Logf("%s", out)
	canI := regexp.MustCompile(`kubectl auth can-i [\w =/-]*proxy[\w =/-]*`).Find(out)
	if err == nil || ctx.Err() != nil || canI == nil {
		u.Fatalf("it ended with %v, want a failure that names kubectl auth can-i", err)
	}
	// "get nodes/proxy" would ask about a node called proxy, which this user may get.
	if got, _ := u.bash(fmt.Sprintf("KUBECONFIG=%s %s 2>/dev/null || true", kubeconfig, canI)); got != "no\n" {
		u.Errorf("%s prints %q, want no", canI, got)
	}
}
