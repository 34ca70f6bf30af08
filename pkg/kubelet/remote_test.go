package kubelet

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestRemoteNeverSendsThePodsToken(t *testing.T) {
	source := func(context.Context) (string, error) { return "requested", nil }
	for name, tt := range map[string]struct {
		file   string
		source TokenSource
		want   string
	}{
		"source":  {"", source, "Bearer requested"},
		"file":    {tempFile(t, "configured"), source, "Bearer configured"},
		"neither": {"", nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			sent := make(chan string, 1)
			cfg, _ := startKubelet(t, func(w http.ResponseWriter, r *http.Request) {
				sent <- r.Header.Get("Authorization")
				fmt.Fprint(w, `{"node":{}}`)
			})
			mounted := t.TempDir()
			writeFile(t, filepath.Join(mounted, "token"), "of-the-pod")
			cfg.TokenFile = tt.file
			client, err := newRemote(cfg, tt.source, mounted)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			wantOK(t, client, Light)
			if got := <-sent; got != tt.want {
				t.Errorf("sent %q, want %q", got, tt.want)
			}
		})
	}
}

func TestRemoteFailures(t *testing.T) {
	for name, tt := range map[string]struct {
		change   func(*Config)
		tokenErr error
		kind     Kind
		want     string
	}{
		"no Summary API": {func(*Config) {}, nil, Failed, "has no Summary API"},
		"no token":       {func(*Config) {}, errors.New("denied"), Unauthorized, "denied"},
		"another node":   {func(c *Config) { c.Node = "node-2" }, nil, Unreachable, "--kubelet-preferred-address-types"},
		"another CA":     {func(c *Config) { c.CAFile = tempFile(t, newAuthority(t, "other").pem()) }, nil, Unreachable, "give the aggregator"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, _ := startKubelet(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNotImplemented) })
			tt.change(&cfg)
			client, err := newRemote(cfg, func(context.Context) (string, error) { return "token", tt.tokenErr }, t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			wantFailure(t, client, Light, tt.kind, tt.want)
		})
	}
}

// NewRemote opens no connection, so none of these addresses is contacted.
func TestRemoteAddresses(t *testing.T) {
	for address, valid := range map[string]bool{
		"192.0.2.1": true, "2001:db8::1": true, "win-1.example": true,
		"": false, "win-1.example/exec?": false, "user@win-1.example": false, "win-1.example:80": false, "2001:db8::1%a/b": false,
	} {
		client, err := newRemote(Config{Node: testNode, Address: address, Port: 10250, Timeout: time.Second}, nil, t.TempDir())
		if (err == nil) != valid {
			t.Errorf("%q: %v", address, err)
		}
		if err == nil {
			client.Close()
		}
	}
}

func TestProxied(t *testing.T) {
	const path = "/api/v1/nodes/node-1/proxy/stats/summary"
	_, server := startKubelet(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.String() != path+"?only_cpu_and_memory=true" || r.Header.Get("Authorization") != "" {
			http.Error(w, "{\n\"kind\":\"Status\",\"message\":\"cannot get nodes/proxy\"}", http.StatusForbidden)
			return
		}
		fmt.Fprint(w, `{"node":{"cpu":{"usageNanoCores":5}}}`)
	})
	transport := server.Client().Transport.(*http.Transport)
	transport.TLSClientConfig.ServerName = testNode
	client := NewProxied(transport, server.URL+path, time.Minute)
	defer client.Close()
	for range 2 {
		resp := wantOK(t, client, Light)
		if groups := resp.Scrape.Groups; len(groups) != 1 || !hasValues(&groups[0].Samples[0]) {
			t.Errorf("groups %v", groups)
		}
		client.Reuse(resp.Body)
	}
	resp, err := client.Fetch(t.Context(), Full)
	checkFailure(t, resp, err, Forbidden, `"cannot get nodes/proxy"`, "kubectl auth can-i")
	if strings.Contains(err.Error(), "--kubelet") {
		t.Errorf("the error names a flag of agents: %v", err)
	}
}
