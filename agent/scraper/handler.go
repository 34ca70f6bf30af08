package scraper

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// Handler serves [targets.Path] and [targets.CatalogPath]. The caller must authenticate an aggregator.
func (s *Scraper) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+targets.Path, s.serveUpdate)
	mux.HandleFunc("GET "+targets.Path, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, s.Statuses()) })
	mux.HandleFunc("GET "+targets.CatalogPath, s.serveCatalog)
	return mux
}

func (s *Scraper) serveUpdate(w http.ResponseWriter, r *http.Request) {
	var u targets.Update
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, targets.MaxBody)).Decode(&u)
	if err := cmp.Or(err, u.List.Validate()); err != nil {
		http.Error(w, fmt.Sprintf("invalid targets: %v", err), http.StatusBadRequest)
		return
	}
	writeJSON(w, s.Apply(u))
}

// serveCatalog returns an empty list for a catalog that has changed since the agent reported it.
func (s *Scraper) serveCatalog(w http.ResponseWriter, r *http.Request) {
	var metrics []targets.Metric
	hash := r.FormValue(targets.HashParam)
	s.mu.Lock()
	for _, l := range s.loops {
		if c := l.catalog.Load(); c != nil && c.Hash == hash {
			metrics = c.metrics
		}
	}
	s.mu.Unlock()
	writeJSON(w, metrics)
}

func writeJSON[T any](w http.ResponseWriter, v T) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // fails only if the client disconnected
}

// Statuses returns the status of each target, sorted by ID.
func (s *Scraper) Statuses() []targets.Status {
	s.mu.Lock()
	loops := slices.Collect(maps.Values(s.loops))
	s.mu.Unlock()
	loops = slices.DeleteFunc(loops, func(l *loop) bool { return l.scrapesUntil.Load() != nil })
	slices.SortFunc(loops, func(a, b *loop) int { return cmp.Compare(a.id, b.id) })
	all := make([]targets.Status, len(loops))
	for i, l := range loops {
		all[i] = *l.status.Load()
		all[i].Limits = l.account.limits()
		if other := slices.IndexFunc(loops, l.repeats); other >= 0 {
			all[i].Notes = append(slices.Clip(all[i].Notes), l.noteOnRepeating(loops[other]))
		}
	}
	return all
}

// catalogs returns the distinct catalogs of the targets whose metrics are known. The caller holds s.mu.
func (s *Scraper) catalogs() []targets.Catalog {
	distinct := map[targets.Catalog]bool{}
	for _, l := range s.loops {
		if c := l.catalog.Load(); c != nil {
			distinct[c.Catalog] = true
		}
	}
	return slices.Collect(maps.Keys(distinct))
}
