package virtual

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A scraper serves the routes of package targets. It connects to no target, and accepts a list with any serial.
type scraper struct {
	ring *ring

	mu   sync.Mutex
	list *scrapedList // nil until the first one arrives
}

// A scrapedList is the outcome of scraping a list of targets. It does not change.
type scrapedList struct {
	hash     string
	statuses []targets.Status
	catalogs []targets.Catalog
	metrics  map[string][]targets.Metric // by the hash of their catalog
}

func newScraper(r *ring) *scraper { return &scraper{ring: r} }

func (s *scraper) register(mux *http.ServeMux) {
	mux.HandleFunc("POST "+targets.Path, s.serveUpdate)
	mux.HandleFunc("GET "+targets.Path, s.serveStatuses)
	mux.HandleFunc("GET "+targets.CatalogPath, func(w http.ResponseWriter, r *http.Request) {
		writeJSON(w, s.current().metrics[r.FormValue(targets.HashParam)])
	})
}

func (s *scraper) current() *scrapedList {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.list, &scrapedList{})
}

func (s *scraper) serveUpdate(w http.ResponseWriter, r *http.Request) {
	var u targets.Update
	err := json.NewDecoder(r.Body).Decode(&u)
	if err == nil {
		err = u.List.Validate()
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	writeJSON(w, s.apply(u))
}

func (s *scraper) serveStatuses(w http.ResponseWriter, _ *http.Request) {
	statuses := slices.Clone(s.current().statuses)
	for i := range statuses {
		statuses[i].Scraped = targets.NextScrape(statuses[i].ID, scrapeInterval, time.Now()).Add(-scrapeInterval)
	}
	writeJSON(w, statuses)
}

func (s *scraper) apply(u targets.Update) targets.Reply {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.list != nil && s.list.hash == u.Hash {
		return targets.Reply{Catalogs: s.list.catalogs}
	}
	if u.List == nil {
		return targets.Reply{NeedsList: true}
	}
	known := targetsOf(s.ring, model.BlockOf(s.ring.now().Unix()))
	s.list = &scrapedList{hash: u.Hash, metrics: map[string][]targets.Metric{}}
	for _, listed := range u.List.Targets {
		s.list.add(listed, known)
	}
	slices.SortFunc(s.list.statuses, func(a, b targets.Status) int { return cmp.Compare(a.ID, b.ID) })
	return targets.Reply{Catalogs: s.list.catalogs}
}

// add adds the status and the catalog of a listed target. It is down unless a known one has the same labels.
func (l *scrapedList) add(listed *targets.Target, known []target) {
	status := targets.Status{ID: listed.ID(), Health: targets.HealthDown, Duration: scrapeDuration}
	catalog := targets.Catalog{
		Namespace: listed.Labels.Get(model.NamespaceLabel), Job: listed.Labels.Get(targets.JobLabel),
		Workload: targets.WorkloadOf(listed.Labels.Get(model.PodLabel)), Trusted: !listed.Confined,
	}
	i := slices.IndexFunc(known, func(t target) bool { return t.pod.PodRef == listed.Pod && labels.Equal(t.labels(), listed.Labels) })
	switch {
	case i < 0:
		status.Error = "the virtual agent has no series with the labels of this target"
	case known[i].pod.Unhealthy:
		status.Error = "connection refused"
	default:
		status.Health = targets.HealthUp
		status.Series = len(known[i].exposed())
		metrics := metricsOf(known[i].exposed())
		catalog.Hash = fmt.Sprintf("%032x", hash(fmt.Sprint(metrics)))
		l.metrics[catalog.Hash] = metrics
	}
	l.statuses = append(l.statuses, status)
	if !slices.Contains(l.catalogs, catalog) {
		l.catalogs = append(l.catalogs, catalog)
	}
}

// metricsOf returns the distinct metrics of some series, sorted by name.
func metricsOf(series []Exposed) (metrics []targets.Metric) {
	for _, e := range series {
		metrics = append(metrics, e.Metric)
	}
	slices.SortFunc(metrics, func(a, b targets.Metric) int { return cmp.Compare(a.Name, b.Name) })
	return slices.Compact(metrics)
}

func writeJSON[T any](w http.ResponseWriter, v T) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // The client may be gone.
}
