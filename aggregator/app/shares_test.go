package app

import (
	"strings"
	"testing"
)

func TestShares(t *testing.T) {
	for _, tt := range []struct{ text, want, wantErr string }{
		{text: `{__name__=~"aws_.+", namespace="platform"}`, want: "platform by "},
		{text: `probe_success{namespace=""}`, want: " by "},
		{text: `requests{namespace="platform"} by exported_namespace`, want: "platform by exported_namespace"},
		{text: `requests{namespace="platform", path="} by team"}`, want: "platform by "},
		{text: `requests{namespace="platform"} by (exported_namespace)`, want: "platform by exported_namespace"},
		{text: `requests{namespace="platform"} by( team )`, want: "platform by team"},
		{text: `requests{namespace="platform"} by (team`, wantErr: "neither SELECTOR nor"},
		{text: `requests{namespace="platform"} by (a, b)`, wantErr: "neither SELECTOR nor"},
		{text: ``, wantErr: "neither SELECTOR nor"},
		{text: `requests{namespace="platform"} by`, wantErr: "neither SELECTOR nor"},
		{text: `requests{namespace="platform"} by a, b`, wantErr: "neither SELECTOR nor"},
		{text: `sum(requests{namespace="platform"})`, wantErr: "neither SELECTOR nor"},
		{text: `{__name__=~"(", namespace="platform"}`, wantErr: "neither SELECTOR nor"},
		{text: `requests`, wantErr: "the exporter's namespace"},
		{text: `requests{namespace=~"platform.*"}`, wantErr: "the exporter's namespace"},
		{text: `requests{namespace!="shop"}`, wantErr: "the exporter's namespace"},
		{text: `{namespace="platform"}`, wantErr: "by name"},
		{text: `{__name__!="keys", namespace="platform"}`, wantErr: "by name"},
		{text: `kube_pod_info{namespace="platform"}`, wantErr: "only scraped series"},
		{text: `requests{namespace="platform"} by namespace`, wantErr: "the label after by"},
		{text: `requests{namespace="other"}`, wantErr: "--namespaces"},
	} {
		cfg := Config{Namespaces: []string{"platform", "shop"}, Scrape: ScrapeConfig{Shares: []string{tt.text}}}
		shares, err := cfg.shares()
		if tt.wantErr == "" {
			if err != nil || shares[0].Namespace+" by "+shares[0].ReaderLabel != tt.want {
				t.Errorf("%s: got %v (%v), want %s", tt.text, shares, err, tt.want)
			}
			continue
		}
		if err == nil || !strings.Contains(err.Error(), tt.wantErr) || !strings.Contains(err.Error(), "--scrape-share `"+tt.text+"`") {
			t.Errorf("%s: got %v, want an error with the selector and %q", tt.text, err, tt.wantErr)
		}
	}
}
