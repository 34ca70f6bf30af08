package dashboard

import (
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// page serves a status text on every path that is not part of the Dashboard's API. Health
// probes get status 200, and people can see why metrics are missing. It queries no node.
func (h *Handler) page(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, h.text(r.URL.String())) // fails only if the client has disconnected
}

// maxURL limits the bytes of the URL that the page repeats. A URL can have 4 MB.
const maxURL = 200

func (h *Handler) text(url string) string {
	var b strings.Builder
	if len(url) > maxURL {
		url = url[:maxURL] + "…"
	}
	fmt.Fprintf(&b, "URL: %s\n\nRollcall serves the Kubernetes Dashboard the last %v of nodes and pods, every %v.\n\n",
		html.EscapeString(url), obs.Duration(h.cfg.Window), obs.Duration(h.cfg.Resolution))
	s := h.snapshot.Status()
	queried, answered := 0, s.Nodes[coverage.OK]
	for _, n := range s.Nodes {
		queried += n
	}
	switch {
	case s.Expected == 0:
		b.WriteString("No node is expected: no node of the cluster can be sampled, or none has been discovered yet.\n")
	case s.Slot == nil:
		fmt.Fprintf(&b, "Nodes: %d are expected. None was queried yet, because this aggregator has had no request since it started.\n", s.Expected)
	default:
		fmt.Fprintf(&b, "Nodes: %d are expected. In the last query, for %s (%v ago), %d responded in full and %d did not.\n",
			s.Expected, s.Slot.Format(time.RFC3339), obs.Duration(time.Since(*s.Slot).Round(time.Second)), answered, queried-answered)
	}
	if s.Oldest != nil && s.Oldest.Slot.Before(*s.Slot) {
		fmt.Fprintf(&b, "Oldest: %s last had values for %s, %v before that.\n",
			s.Oldest.Node, s.Oldest.Slot.Format(time.RFC3339), obs.Duration(s.Slot.Sub(s.Oldest.Slot)))
	}
	for i, m := range s.Missing {
		if i == 0 {
			b.WriteString("\nMissing:\n")
		}
		fmt.Fprintf(&b, "  %s: %s", m.Node, m.Outcome)
		if m.AgeSeconds > 0 {
			fmt.Fprintf(&b, ", %d s older", m.AgeSeconds)
		}
		if m.Error != "" {
			fmt.Fprintf(&b, ": %s", strings.ReplaceAll(m.Error, "\n", " "))
		}
		b.WriteByte('\n')
	}
	if more := queried - answered - len(s.Missing); more > 0 {
		fmt.Fprintf(&b, "  and %d more\n", more)
	}
	h.lacking(&b)
	if len(h.cfg.Namespaces) > 0 {
		fmt.Fprintf(&b, "\nOnly pods in these namespaces are served (--namespaces): %s.\n", strings.Join(h.cfg.Namespaces, ", "))
	}
	b.WriteString("\nMore: /api/v1/node")
	if !h.cfg.NoDebug {
		b.WriteString(", and /debug/ at port 9811 of this aggregator (kubectl port-forward)")
	}
	b.WriteString(".\n")
	return b.String()
}

// lacking lists the nodes whose history is incomplete.
func (h *Handler) lacking(b *strings.Builder) {
	lacking := h.cache.lacking()
	if len(lacking) == 0 {
		return
	}
	b.WriteString("\nHistory missing from recent requests:\n")
	for i, node := range slices.Sorted(maps.Keys(lacking)) {
		if i == coverage.MaxListed {
			fmt.Fprintf(b, "  and %d more\n", len(lacking)-i)
			break
		}
		fmt.Fprintf(b, "  %s: %s\n", node, strings.ReplaceAll(lacking[node].Error(), "\n", " "))
	}
}
