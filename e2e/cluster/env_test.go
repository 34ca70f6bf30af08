package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/e2e/cluster/cluster"
)

// An env is a test with its cluster.
type env struct {
	*testing.T
	c *cluster.Cluster
}

// The bounds of the pause between two attempts of eventually.
const minPause, maxPause = 200 * time.Millisecond, 2 * time.Second

// eventually waits until try succeeds. It pauses four times as long as an attempt took, so that
// attempts that start a program do not take a core from the cluster.
func (e *env) eventually(what string, try func(ctx context.Context) error) {
	e.Helper()
	ctx, cancel := context.WithTimeout(e.Context(), patience)
	defer cancel()
	var reason error
	for {
		began := time.Now()
		err := try(ctx)
		if err == nil {
			return
		}
		// An attempt that the deadline has cut short does not say what is wrong.
		if reason == nil || ctx.Err() == nil {
			reason = err
		}
		pause := min(max(4*time.Since(began), minPause), maxPause)
		select {
		case <-ctx.Done():
			e.Fatalf("%s: not within %v: %v", what, patience, reason)
		case <-time.After(pause):
		}
	}
}

// get asks from a node's network.
func (e *env) get(ctx context.Context, n *cluster.Node, url string) (string, error) {
	client := http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DialContext: n.DialContext, DisableKeepAlives: true}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return string(body), err
}

func (e *env) kubectl(stdin []byte, args ...string) string {
	e.Helper()
	out, err := e.c.Kubectl(e.Context(), stdin, args...)
	if err != nil {
		e.Fatal(err)
	}
	return out
}

// raw gets a path of the API server.
func (e *env) raw(ctx context.Context, path string) ([]byte, error) {
	return e.c.Client.CoreV1().RESTClient().Get().AbsPath(path).DoRaw(ctx)
}

// readFile is a file of the test's own.
func (e *env) readFile(name string) string {
	e.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		e.Fatal(err)
	}
	return string(text)
}

// believed waits until Kubernetes believes in these nodes, now and in a moment: after
// the API server was away, a kubelet may take a minute and a half to renew its lease,
// and before that its node is taken for dead, for a while, with all its pods.
func (e *env) believed(nodes ...*cluster.Node) {
	e.Helper()
	const renewed = 15 * time.Second // kubelets do each 10 s
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	e.eventually(fmt.Sprintf("%v have renewed their leases", names), func(ctx context.Context) error {
		for _, name := range names {
			l, err := e.c.Client.CoordinationV1().Leases("kube-node-lease").Get(ctx, name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			if l.Spec.RenewTime == nil || time.Since(l.Spec.RenewTime.Time) > renewed {
				return fmt.Errorf("%s did so at %v", name, l.Spec.RenewTime)
			}
		}
		return nil
	})
	if err := e.c.AwaitNodes(e.Context(), names...); err != nil {
		e.Fatal(err)
	}
}

// avoiding calls do while no pods are scheduled on some nodes, except those of DaemonSets.
func (e *env) avoiding(nodes []*cluster.Node, do func()) {
	for _, n := range nodes {
		e.kubectl(nil, "cordon", n.Name)
	}
	do()
	for _, n := range nodes {
		e.kubectl(nil, "uncordon", n.Name)
	}
}
