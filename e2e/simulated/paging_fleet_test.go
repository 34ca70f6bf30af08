package simulated

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
	"github.com/rollcall-metrics/rollcall/e2e/harness/paging"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

// listEvery is the interval at which a story's list of problems is read, in seconds. It is prime to the intervals of Rollcall.
const listEvery = 23

// A stage is a fleet that follows a story.
type stage struct {
	*churn
	// mu guards story, which receivers and targets use too.
	mu    sync.Mutex
	story *paging.Story
	// targets serves the metrics of all pods.
	targets *application
	// measured has the kubelets' entities of the monitored pods.
	measured map[*kubemodel.Pod]*entity
	// states has the state of each aggregator.
	states []paging.AggregatorState
}

// recordStory runs the story of a seed in a fleet, and returns what happened.
func recordStory(t *testing.T, seed uint64) *paging.Record {
	var record *paging.Record
	inFleet(t, nil, func(f *fleet) {
		s := &stage{churn: &churn{replay: &replay{fleet: f}}, story: paging.NewStory(seed, time.Now()), measured: map[*kubemodel.Pod]*entity{}}
		s.setUp()
		for !s.story.IsOver() {
			s.step()
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		record = new(s.story.Record)
	})
	return record
}

func (s *stage) setUp() {
	s.states = make([]paging.AggregatorState, len(s.story.Aggregators))
	s.apis = s.apis[:len(s.states)]
	s.expected.changed = func(string, bool) {} // The model writes the Nodes.
	s.enableScraping()
	s.flags = append(s.flags, "--alert-disable="+strings.Join(unmodelledAlerts(), ","))
	s.serveReceivers()
	s.serveTargets()
	// The API server has a kind from its first object on.
	for _, o := range []kubemodel.Object{&apps.Deployment{}, &apps.StatefulSet{}, &apps.DaemonSet{}, &apps.ReplicaSet{}, &batch.CronJob{}, &batch.Job{}, &core.Event{}} {
		s.Set(o)
		s.Remove(o)
	}
	for _, name := range append(paging.Namespaces(), "rollcall") {
		s.create(&core.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
	}
	s.story.Cluster.Connect(s)
	for _, n := range s.story.Cluster.Nodes {
		s.joinListed(n.Name)
	}
	s.followPods()
	s.begin()
}

// unmodelledAlerts returns the alerts about usage, which the model lacks, and whose rules would take much of the time.
// It also has the alert about lost history, because the fleet keeps no copies.
func unmodelledAlerts() []string {
	names := []string{"RollcallHistoryLost"}
	for _, g := range rule.Builtin() {
		if !slices.Contains([]string{"usage", "storage", "trends"}, g.Name) {
			continue
		}
		for _, r := range g.Rules {
			names = append(names, r.Alert)
		}
	}
	return names
}

// Set implements [kubemodel.API].
func (s *stage) Set(o kubemodel.Object) { s.create(o) }

// Remove implements [kubemodel.API].
func (s *stage) Remove(o kubemodel.Object) {
	for _, api := range s.apis {
		api.Remove(o)
	}
}

// serveReceivers starts the story's receivers, which add their messages to its record.
func (s *stage) serveReceivers() {
	url := s.serveReceiver(9094, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		message := paging.Message{At: s.elapsed(), Receiver: strings.TrimPrefix(r.URL.Path, "/")}
		if err := json.NewDecoder(r.Body).Decode(&struct{ Alerts *[]paging.Alert }{&message.Alerts}); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.story.Messages = append(s.story.Messages, message)
	}))
	var config strings.Builder
	for _, r := range s.story.Receivers {
		config.WriteString(r.Config(url + "/" + r.Name))
	}
	path := filepath.Join(s.t.TempDir(), "urls")
	if err := os.WriteFile(path, []byte(config.String()), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.flags = append(s.flags, "--notify-file="+path)
}

// serveTargets adds the story's monitors and Services, and starts the server of their targets.
func (s *stage) serveTargets() {
	for w := range s.story.Monitored {
		const spec = `{"selector": {"matchLabels": {"app": %q}}, "sampleLimit": %d, "podMetricsEndpoints": [{"port": "metrics", "interval": "30s"}]}`
		s.monitor(w.Namespace, w.Name, fmt.Sprintf(spec, w.Name, paging.SampleLimit))
	}
	for _, w := range s.story.Services {
		s.scraping.services = append(s.scraping.services, serving.Service{
			Namespace: w.Namespace, Name: w.Name, Selector: state.Labels{{"app", w.Name}},
			Ports: []serving.ServicePort{{Port: serving.Port{Number: 80}, Target: serving.Port{Number: 8080}}},
		})
	}
	server := &http.Server{ErrorLog: nothing, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ip, _, _ := net.SplitHostPort(r.Host)
		s.mu.Lock()
		metrics, listens := s.story.Metrics(ip)
		s.mu.Unlock()
		if !listens {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, metrics)
	})}
	s.targets = &application{listener: memnet.Listen(s.newAddress())}
	go func() { _ = server.Serve(s.targets.listener) }()
	s.t.Cleanup(func() { _ = server.Close() })
}

func (s *stage) elapsed() time.Duration { return time.Since(time.Unix(s.epoch, 0)) }

// step lets a second of the story pass, and brings the fleet into line with it.
func (s *stage) step() {
	second := int64((s.story.Length + kubemodel.Tick) / time.Second)
	s.until(second)
	s.mu.Lock()
	s.story.Step()
	s.mu.Unlock()

	if down := s.story.Cluster.Stopped[kubemodel.APIServer]; down != s.apiDown.Load() {
		s.setAPIDown(down)
	}
	s.etcdFull.Store(s.story.Cluster.Stopped[kubemodel.Storage])
	for _, n := range s.story.Cluster.Nodes {
		s.followNode(n)
	}
	s.followPods()
	s.followAggregators()
	if second%listEvery == 0 {
		s.readList(int(second / listEvery % int64(len(s.all))))
	}
}

func (s *stage) followNode(modelled *kubemodel.Node) {
	n := s.nodes[modelled.Name]
	isRunning := n.agent != nil
	switch {
	case modelled.Off && isRunning:
		s.powerOff(n.name)
	case !modelled.Off && !isRunning:
		n.at = s.newAddress()
		n.start()
	}
	listed, isListed := s.listed.All()[n.name]
	switch {
	case isListed && !modelled.Exists():
		s.expected.set(n.name, false)
		s.listed.Delete(n.name)
	case isListed && modelled.Cordoned && listed.Leaving == "":
		s.cordon(n.name)
	case isListed && !modelled.Cordoned && listed.Leaving != "":
		s.listed.Set(placement.Node{Name: n.name, Created: listed.Created})
	}
	var err error
	if s.story.SilentKubelets[modelled] {
		err = errDown
	}
	n.failing(err)
}

// followPods lets the kubelets measure the monitored pods, and lets the agents reach them. No promise needs the usage of other pods.
func (s *stage) followPods() {
	for p, e := range s.measured {
		if p.IsDeleted() {
			e.end()
			delete(s.measured, p)
		}
	}
	for _, w := range s.story.Cluster.Workloads {
		if !s.story.Monitored[paging.Subject{Namespace: w.Namespace, Name: w.Name}] {
			continue
		}
		for _, p := range w.LivePods() {
			if p.Node != nil && s.measured[p] == nil {
				s.measured[p] = s.nodes[p.Node.Name].add(w.Namespace+"/"+p.Name+"/"+string(p.UID), "app", schedule{10, 0})
				s.scraping.apps.Store(netip.AddrPortFrom(p.IP, kubemodel.MetricsPort).String(), s.targets)
			}
		}
	}
}

func (s *stage) followAggregators() {
	for i, wanted := range s.story.Aggregators {
		switch wanted {
		case s.states[i]:
		case paging.Running:
			s.all[i].start()
		case paging.Terminated:
			s.all[i].close()
		case paging.Killed:
			s.all[i].kill()
		}
		s.states[i] = wanted
	}
}

// readList adds an aggregator's list of problems to the record. An aggregator that is down or not ready states nothing.
func (s *stage) readList(i int) {
	if s.states[i] != paging.Running {
		return
	}
	list := paging.List{At: s.story.Length, Aggregator: s.all[i].name}
	response := s.all[i].respond("/api/v1/problem?limit=100")
	if response.Code == http.StatusServiceUnavailable {
		return
	}
	if err := json.Unmarshal(response.Body.Bytes(), &list); err != nil || response.Code != http.StatusOK {
		s.t.Fatalf("the list of problems has the status %d: %s", response.Code, response.Body)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.story.Lists = append(s.story.Lists, list)
}
