package api

import (
	"net/http"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// Pages holds the data sources of the debug pages.
type Pages struct {
	// Node is the node's name, which identifies this agent in the roster. Resolution is the
	// sampling interval, which is needed to detect that sampling has stopped.
	Node       string
	Resolution time.Duration
	Summary    func() sampler.Status
	Ring       func() ring.Status
	Roster     func() Roster
	// Waiting returns why this agent is not in the roster yet, or nil. Keys returns the IDs
	// of the gossip keys in use. Both may be nil.
	Waiting func() error
	Keys    func() []string
	// Config is displayed unchanged, so it must hold no secrets.
	Config map[string]string
	// More holds the pages of optional components.
	More []obs.Page
}

// Debug returns the handler of /debug/.
func Debug(p Pages) http.Handler {
	mux := http.NewServeMux()
	obs.HandlePages(mux, append([]obs.Page{
		{Name: "summary", Title: "The kubelet's last response", Data: p.summary},
		{Name: "ring", Title: "The stored history", Data: p.ring},
		{Name: "roster", Title: "The members of the roster", Data: p.roster},
		{Name: "keys", Title: "The gossip keys in use", Data: p.keys},
		{Name: "config", Title: "The flags in force", Data: p.config},
	}, p.More...))
	obs.HandlePprof(mux)
	return mux
}

// config is /debug/config. It never lists problems, because an agent with invalid flags does not
// start.
func (p *Pages) config() any { return configPage{Problems: []string{}, Flags: p.Config} }

type configPage struct {
	obs.Problems `json:"problems"`
	Flags        map[string]string `json:"flags"`
}

// since formats a start time for use within a sentence. It returns "" for the zero time.
func since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " since " + t.UTC().Format(time.RFC3339)
}

// oneLine joins the lines of joined errors.
func oneLine(text string) string { return strings.ReplaceAll(text, "\n", "; ") }

// sentence formats an error's text as one line that ends a sentence.
func sentence(text string) string {
	text = oneLine(text)
	if strings.HasSuffix(text, "?") || strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}
