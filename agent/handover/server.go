package handover

import (
	"log/slog"
	"net/http"
	"strconv"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

const (
	// Path is the route that serves an agent's history to its successor, in the format of
	// [ring.Ring.Send]. The query parameter "after" is passed to Send.
	Path = "/peer/v1/history"
	// columnsParam is present if the successor reads blocks of format 2.
	columnsParam = "columns"
	// markHeader carries the position of remote write, if remote write is on.
	markHeader = "Rollcall-Remote-Write"
)

// A Server serves an agent's history to its successor.
type Server struct {
	// Node is the name of the agent's node.
	Node string
	Ring *ring.Ring
	// Mark returns the position of remote write, or "" if remote write is off.
	Mark func() string
	// OnRequest is called for each valid request of the successor.
	OnRequest func()
	Log       *slog.Logger
}

// ServeHTTP implements [http.Handler]. If sending fails, the response is truncated.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	after, err := strconv.ParseUint(r.URL.Query().Get("after"), 10, 64)
	if err != nil {
		http.Error(w, "after must be a block number or 0", http.StatusBadRequest)
		return
	}
	s.OnRequest()
	w.Header().Set("Content-Type", "application/octet-stream")
	if mark := s.Mark(); mark != "" {
		w.Header().Set(markHeader, mark)
	}
	format := chunk.Rows
	if r.URL.Query().Has(columnsParam) {
		format = chunk.Columns
	}
	if err := s.Ring.Send(r.Context(), w, after, format); err != nil {
		s.Log.Warn("cannot send the whole history to the next agent", "remote", r.RemoteAddr, "err", err)
		return
	}
	s.Log.Info("history sent to the next agent", "remote", r.RemoteAddr, "after", after)
}

// Handler serves [Path] with s, and all other routes with next. Only aggregators and agents of the
// same node may use Path. next must check its own clients.
func Handler(s *Server, next http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+Path, func(w http.ResponseWriter, r *http.Request) {
		client := identity.ClientOf(r.TLS)
		if client.Role != identity.Aggregator && client != (identity.Peer{Role: identity.Agent, Name: s.Node}) {
			w.Header().Set("Connection", "close")
			http.Error(w, "only for this node's next agent", http.StatusForbidden)
			return
		}
		s.ServeHTTP(w, r)
	})
	mux.Handle("/", next)
	return mux
}
