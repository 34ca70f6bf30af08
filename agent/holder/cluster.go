package holder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// clusterTimeout limits how long a write to the cluster log waits for its turn and for its body.
const clusterTimeout = 30 * time.Second

func (h *Holder) readCluster(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/octet-stream")
	// After any other failure, the file is cut short. Its signatures show the aggregator how much is intact.
	if err := h.cluster.Read(r.URL.Query().Get(copies.FileParam), w); errors.Is(err, fs.ErrNotExist) {
		http.Error(w, "this agent has no such file", http.StatusNotFound)
	}
}

func (h *Holder) writeCluster(w http.ResponseWriter, r *http.Request) {
	offset, err := strconv.ParseInt(r.URL.Query().Get(copies.OffsetParam), 10, 64)
	if err != nil || offset < 0 {
		http.Error(w, "parameter offset must be a number of bytes", http.StatusBadRequest)
		return
	}
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Now().Add(clusterTimeout)) // fails only if the read does
	defer func() { _ = control.SetReadDeadline(time.Time{}) }()
	// The server does not notice a disconnected client until the body is read.
	ctx, cancel := context.WithTimeout(r.Context(), clusterTimeout)
	defer cancel()
	err = h.cluster.Write(ctx, r.URL.Query().Get(copies.FileParam), offset, r.Body)
	_, _ = io.Copy(io.Discard, r.Body) // The aggregator reads the response only after it has sent everything.
	respondWith(w, err)
}

func (h *Holder) deleteCluster(w http.ResponseWriter, r *http.Request) {
	respondWith(w, h.cluster.Delete(r.Context(), r.URL.Query().Get(copies.FileParam)))
}

func respondWith(w http.ResponseWriter, err error) {
	switch {
	case err == nil:
		w.WriteHeader(http.StatusNoContent)
	case errors.Is(err, copies.ErrOffset):
		http.Error(w, err.Error(), http.StatusConflict)
	case errors.Is(err, fs.ErrInvalid):
		http.Error(w, err.Error(), http.StatusBadRequest)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// inheritCluster takes over the files of the cluster log that a response of heldPath names. It continues
// after a failure, because aggregators may delete a file meanwhile.
func (h *Holder) inheritCluster(ctx context.Context, predecessor remote, names []string) (failed error) {
	for _, name := range slices.Backward(names[:min(len(names), copies.MaxClusterFiles)]) {
		if slices.ContainsFunc(h.cluster.Files(), func(f copies.ClusterFile) bool { return f.Name == name }) {
			continue
		}
		address := "https://" + predecessor.address + copies.ClusterPath + "?" + url.Values{copies.FileParam: {name}}.Encode()
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
		if err != nil {
			return err
		}
		err = h.exchange(req, predecessor, func(resp *http.Response, _ *connection) error {
			return h.cluster.Write(ctx, name, 0, resp.Body)
		})
		failed = cmp.Or(failed, err)
	}
	return failed
}
