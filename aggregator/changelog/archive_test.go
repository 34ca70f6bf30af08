package changelog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A shelf is a set of agents that store files of the cluster log in memory. Two of "x", "y" and "z" should.
type shelf struct {
	t  *testing.T
	id *identity.Source
	// nodes are the agents that store the logs of their nodes.
	nodes *fleet
	log   *slog.Logger // of the aggregators that start

	mu           sync.Mutex
	ranked       []string
	files        map[storedFile]shelved
	faults       map[string]func(context.Context) error // by agent
	reads, begun int
}

type shelved struct {
	content []byte
	written time.Time
}

func newShelf(t *testing.T) *shelf {
	s := &shelf{t: t, nodes: newFleet(), ranked: []string{"x", "y", "z"}, files: map[storedFile]shelved{}, faults: map[string]func(context.Context) error{}}
	s.id, _ = newIdentities(t)
	s.log = slog.New(slog.DiscardHandler)
	return s
}

func (s *shelf) with(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// request calls do unless the agent has a fault.
func (s *shelf) request(ctx context.Context, agent string, do func() error) (err error) {
	var fault func(context.Context) error
	s.with(func() { fault = s.faults[agent] })
	if fault != nil {
		return fault(ctx)
	}
	s.with(func() { err = do() })
	return err
}

func (s *shelf) ReadClusterLog(ctx context.Context, agent, file string) (content []byte, err error) {
	err = s.request(ctx, agent, func() error {
		s.reads++
		content = s.files[storedFile{agent, file}].content
		if content == nil {
			return fs.ErrNotExist
		}
		return nil
	})
	return content, err
}

func (s *shelf) WriteClusterLog(ctx context.Context, agent, file string, offset int64, content []byte) error {
	return s.request(ctx, agent, func() error {
		before := s.files[storedFile{agent, file}].content
		if int64(len(before)) != offset {
			return copies.ErrOffset
		}
		if offset == 0 && agent == "y" {
			s.begun++
		}
		s.files[storedFile{agent, file}] = shelved{slices.Concat(before, content), time.Now()}
		return nil
	})
}

func (s *shelf) DeleteClusterLog(ctx context.Context, agent, file string) error {
	return s.request(ctx, agent, func() error {
		delete(s.files, storedFile{agent, file})
		return nil
	})
}

// list implements [ArchiveConfig.Files].
func (s *shelf) list(yield func(string, copies.ClusterFile) bool) {
	var files map[storedFile]shelved
	s.with(func() { files = maps.Clone(s.files) })
	for _, key := range slices.SortedFunc(maps.Keys(files), func(a, b storedFile) int { return strings.Compare(a.agent+a.name, b.agent+b.name) }) {
		f := files[key]
		if !yield(key.agent, copies.ClusterFile{Name: key.name, Bytes: int64(len(f.content)), Idle: int64(time.Since(f.written).Seconds())}) {
			return
		}
	}
}

// expectFiles checks the agent of each file.
func (s *shelf) expectFiles(want string) {
	s.t.Helper()
	got := ""
	for agent := range s.list {
		got += agent
	}
	if got != want {
		s.t.Errorf("the files are on %q, want %q", got, want)
	}
}

// start runs an aggregator until stop is called or the test ends. It sees the files that pass all filters.
func (s *shelf) start(r *Recorder, filters ...func(file string) bool) (a *Archive, stop func()) {
	sender, stopSender := s.nodes.serve(s.t, r)
	reported := make(chan struct{})
	close(reported) // The list is always current.
	a = NewArchive(ArchiveConfig{
		Recorder: r, Sender: sender, Agents: s, Identity: s.id,
		Files: func(yield func(string, copies.ClusterFile) bool) {
			s.list(func(agent string, f copies.ClusterFile) bool {
				return slices.ContainsFunc(filters, func(passes func(string) bool) bool { return !passes(f.Name) }) || yield(agent, f)
			})
		},
		Reported: func() <-chan struct{} { return reported },
		Holders: func() (ranked []string, want int) {
			s.with(func() { ranked = s.ranked })
			return ranked, 2
		},
	}, s.log)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { a.Run(ctx) })
	stop = func() { stopSender(); cancel(); wg.Wait() }
	s.t.Cleanup(stop)
	return a, stop
}

// at sleeps until a number of seconds after the epoch.
func at(seconds int64) { time.Sleep(time.Until(time.Unix(epoch+seconds, 0))) }

// leaveFile runs an aggregator for 100 s, and returns at the time 1000.
func (s *shelf) leaveFile(cfg Config) {
	r := watching(cfg, pod("p", "dead", "Running", 1))
	r.Replace(state.KindDeployment, []Change{resource(state.KindDeployment, "web", "1", 2)})
	_, stop := s.start(r)
	at(99)
	r.Record(deleted(pod("p", "", "", 3)))
	at(100)
	stop()
	at(1000)
}

// successor returns a recorder that watches the same kinds as that of leaveFile.
func successor() *Recorder {
	r := watching(Config{})
	r.Replace(state.KindDeployment, nil)
	return r
}

// expectPast checks that a recorder has the history of leaveFile.
func expectPast(t *testing.T, r *Recorder) {
	t.Helper()
	f := timeless(nil)
	f.To = epoch + 1000
	expect(t, "dead node", r.NodeLog("dead", f), "[0,100) p: Running@0 end@99")
}

func TestHistoryOutlastsAggregators(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.leaveFile(Config{})
		for i := range int64(3) {
			r := successor()
			a, stop := s.start(r)
			time.Sleep(2 * time.Second)
			if err := a.Ready(); err != nil {
				t.Error(err)
			}
			expectPast(t, r)
			at(1500 + 1000*i)
			s.expectFiles("xy")
			stop()
			at(2000 + 1000*i)
		}
		if s.reads != 3 {
			t.Errorf("%d files were fetched, want 3", s.reads)
		}
	})
}

func TestDeletedFileIsNotLogged(t *testing.T) {
	for name, c := range map[string]struct {
		err      error
		isLogged bool
	}{
		"deleted since the report": {fs.ErrNotExist, false},
		"another failure":          {errors.New("connection reset"), true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShelf(t)
				s.leaveFile(Config{})
				s.faults["x"] = func(context.Context) error { return c.err }
				var log strings.Builder
				s.log = slog.New(slog.NewTextHandler(&log, nil))
				r := successor()
				_, stop := s.start(r)
				at(1002)
				expectPast(t, r)
				stop()
				if strings.Contains(log.String(), "not restored in full") != c.isLogged {
					t.Errorf("the log is %q, want the failure in it: %t", &log, c.isLogged)
				}
			})
		})
	}
}

func TestExitingAggregatorKeepsUnrestoredFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.leaveFile(Config{})
		exiting := successor()
		at(1001)
		exiting.EndWatches()
		_, stop := s.start(exiting)
		at(1030)
		stop()

		at(2000)
		r := successor()
		s.start(r)
		at(2002)
		expectPast(t, r)
	})
}

func TestTwoAggregatorsComeToRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.leaveFile(Config{})
		s.start(successor())
		s.start(successor())
		at(1100)
		s.with(func() { s.reads, s.begun = 0, 0 })
		at(1100 + 2*3600)
		s.expectFiles("xxyy")
		s.with(func() {
			if s.reads != 0 || s.begun != 4 {
				t.Errorf("%d fetches and %d new files in two hours, want 0 and 4", s.reads, s.begun)
			}
		})
	})
}

// One aggregator restores and deletes a file before the other has seen it.
func TestHistoryIsRestoredFromARunningAggregator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.leaveFile(Config{})
		var old string
		for _, f := range s.list {
			old = f.Name
		}
		r := successor()
		s.start(r, func(file string) bool { return file != old })
		s.start(successor(), func(file string) bool { return file != old || time.Now().Unix() > epoch+1060 })
		at(1100)
		s.expectFiles("xxyy")
		expectPast(t, r)
	})
}

func TestFileStaysUntilItIsRestoredAndRewritten(t *testing.T) {
	for name, c := range map[string]struct {
		old   Config
		fault func(*shelf, *Recorder)
		files string
	}{
		"no holder": {Config{}, func(s *shelf, _ *Recorder) { s.ranked = nil }, "xy"},
		"the holder fails": {Config{}, func(s *shelf, _ *Recorder) {
			s.ranked, s.faults["z"] = []string{"z"}, hang
		}, "xy"},
		"fewer namespaces": {Config{Namespaces: []string{"shop"}}, func(*shelf, *Recorder) {}, "xxyy"},
		"a kind is forbidden": {Config{}, func(_ *shelf, r *Recorder) {
			r.SetStatus(state.KindDeployment, Status{Unwatched: "forbidden"})
		}, "xxyy"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShelf(t)
				s.leaveFile(c.old)
				r := successor()
				c.fault(s, r)
				_, stop := s.start(r)
				at(4000)
				stop()
				s.expectFiles(c.files)
				if s.reads > 20 {
					t.Errorf("%d fetches", s.reads)
				}
			})
		})
	}
}

func TestKindIsRestoredWhenItsWatchBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.leaveFile(Config{})
		r := watching(Config{})
		r.SetStatus(state.KindDeployment, Status{Unwatched: "forbidden"})
		s.start(r)
		at(2000)
		r.Replace(state.KindDeployment, nil)
		at(2020)
		expect(t, "Deployments", kindLog(r, state.KindDeployment), "[0,100)[2000,2021) web: 1@0 end@2000")
		s.expectFiles("xy")
	})
}

func TestBadAgentDoesNotPreventRestoring(t *testing.T) {
	change := func(to func([]byte) []byte) func(*shelf) {
		return func(s *shelf) {
			for key, f := range s.files {
				if key.agent == "x" {
					s.files[key] = shelved{to(slices.Clone(f.content)), time.Now()}
				}
			}
		}
	}
	for name, fault := range map[string]func(*shelf){
		"truncated": change(func(b []byte) []byte { return b[:len(b)/2] }),
		"damaged":   change(func(b []byte) []byte { b[len(b)/2]++; return b }),
		"hanging, with many files": func(s *shelf) {
			s.faults["z"] = hang
			for i := range copies.MaxClusterFiles {
				s.files[storedFile{"z", fmt.Sprint("other-0-", i)}] = shelved{[]byte("?"), time.Now()}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShelf(t)
				s.leaveFile(Config{})
				fault(s)
				r := successor()
				a, _ := s.start(r)
				for range 20 {
					time.Sleep(5 * time.Second)
					var p page
					a.describe(&p)
					if time.Since(p.ClusterLog.Written) > 15*time.Second {
						t.Fatalf("at %v, the status is %+v", time.Now(), p.ClusterLog)
					}
				}
				expectPast(t, r)
			})
		})
	}
}

func TestFailingHolder(t *testing.T) {
	refuse := func(err error) func(context.Context) error { return func(context.Context) error { return err } }
	for name, c := range map[string]struct {
		fault    func(context.Context) error
		ranked   []string
		files    string
		problems int
	}{
		"is replaced":        {hang, []string{"x", "y", "z"}, "yz", 0},
		"has no replacement": {refuse(errors.New("no room")), []string{"x", "y"}, "y", 1},
		"keeps no file":      {refuse(copies.ErrOffset), []string{"x", "y"}, "y", 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newShelf(t)
				s.ranked, s.faults["x"] = c.ranked, c.fault
				a, stop := s.start(successor())
				at(1600)
				stop()
				s.expectFiles(c.files)
				var p page
				a.describe(&p)
				if s.begun > 10 || len(p.Problems) != c.problems {
					t.Errorf("%d whole files were written, and the problems are %q", s.begun, p.Problems)
				}
			})
		})
	}
}

// announceStop marks an agent as stopping, and returns once the archive has reacted.
func (s *shelf) announceStop(agent string) {
	s.nodes.with(func() {
		i := slices.IndexFunc(s.nodes.members, func(m roster.Member) bool { return m.Name == agent })
		s.nodes.members[i].Stopping = true
	})
	time.Sleep(2 * roundInterval)
}

// powerOff makes all requests to an agent fail. The agent stays in the roster.
func (s *shelf) powerOff(agent string) {
	s.with(func() { s.faults[agent] = func(context.Context) error { return errors.New("connection refused") } })
}

func TestFileMovesWhenAllHoldersStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.nodes = newFleet("x", "y", "z")
		r := watching(Config{}, pod("p", "dead", "Running", 1))
		_, stop := s.start(r)
		at(92) // Regular segments are due at 91 and 106 s.
		for _, holder := range []string{"x", "y"} {
			s.announceStop(holder)
			s.powerOff(holder)
		}
		at(99)
		r.Record(deleted(pod("p", "", "", 2)))
		time.Sleep(roundInterval / 2) // The round at 99 s must not see the stop: its segment would omit that second.
		s.announceStop("z")
		s.powerOff("z")
		stop()

		at(1000)
		s.with(func() { clear(s.faults) })
		s.nodes = newFleet()
		r = successor()
		s.start(r)
		time.Sleep(2 * time.Second)
		f := timeless(nil)
		f.To = epoch + 100
		expect(t, "dead node", r.NodeLog("dead", f), "[0,100) p: Running@0 end@99")
	})
}

func TestFileMovesToARestartedHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.nodes, s.ranked = newFleet("x", "y"), []string{"x", "y"}
		s.start(successor())
		at(92)
		s.announceStop("x")
		s.with(func() { maps.DeleteFunc(s.files, func(f storedFile, _ shelved) bool { return f.agent == "x" }) })
		s.nodes.with(func() {
			s.nodes.members[0].Stopping = false
			s.nodes.members[0].Start = time.Now()
		})
		s.announceStop("y")
		s.expectFiles("xyy")
	})
}

func TestFileOmitsTheUnfinishedSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		_, stop := s.start(successor())
		at(99)
		stop()
		at(1000)
		r := successor()
		s.start(r)
		at(1002)
		if got := kindLog(r, state.KindDeployment).Watched[0].To - epoch; got != 99 {
			t.Errorf("the restored time ends at %d s, want 99", got)
		}
	})
}

func TestHolderThatExitsEarlyCausesNoWholeFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.nodes, s.ranked = newFleet("x", "y"), []string{"x", "y"}
		a, stop := s.start(successor())
		at(92)
		s.powerOff("x")
		s.announceStop("x")
		at(110)
		stop()
		var p page
		a.describe(&p)
		if s.begun != 1 || len(p.Problems) > 0 {
			t.Errorf("%d whole files were written, and the problems are %q; want one file and none", s.begun, p.Problems)
		}
	})
}

func TestStoppingHoldersArePreferredToDepartedAgents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.nodes = newFleet("x", "y") // The ranking still has z.
		a, stop := s.start(successor())
		at(92)
		s.announceStop("x")
		s.announceStop("y")
		stop()
		if want := []string{"x", "y"}; !slices.Equal(a.file.holders, want) {
			t.Errorf("the last segment is on %q, want %q", a.file.holders, want)
		}
	})
}

func TestLackOfHoldersIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.ranked = nil
		s.nodes.members = []roster.Member{{Name: "a", Capabilities: roster.CanRecord}}
		a, _ := s.start(watching(Config{}, pod("p", "a", "Running", 1)))
		for _, c := range []struct {
			second   int64
			problems int
		}{{60, 0}, {300, 1}} {
			at(c.second)
			var p page
			a.describe(&p)
			if len(p.Problems) != c.problems {
				t.Errorf("after %d s, the problems are %q, want %d", c.second, p.Problems, c.problems)
			}
		}
	})
}

func TestLogLeavesTheFileOnceItsAgentHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newShelf(t), watching(Config{}, pod("p", "a", "Running", 1))
		s.start(r)
		expectArchived := func(want bool) {
			t.Helper()
			time.Sleep(storeInterval + 2*time.Second)
			s.expectFiles("xy")
			for agent, f := range s.list {
				content, _ := s.ReadClusterLog(t.Context(), agent, f.Name)
				if a, err := decodeFile(s.id, f.Name, content); err != nil || (a.logs[logName{Node: "a"}] != nil) != want {
					t.Errorf("at %v, the file has %v: %v", time.Now(), a.logs, err)
				}
			}
		}
		expectArchived(true)
		r.SetStatus(state.KindPod, Status{Failing: "timeout"}) // No update is sent.
		s.nodes.with(func() { s.nodes.members = []roster.Member{{Name: "a", Capabilities: roster.CanRecord}} })
		expectArchived(true)
		r.SetStatus(state.KindPod, Status{})
		expectArchived(false)
		s.nodes.with(func() { s.nodes.down = true })
		r.Record(pod("p", "a", "Failed", 2))
		expectArchived(true)
	})
}

func TestCollectedChangesSurviveAStopWithoutWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := newShelf(t), watching(Config{}, pod("p", "a", "Running", 1))
		s.nodes = newFleet("a")
		_, stop := s.start(r)
		at(32)
		r.Record(pod("p", "a", "Failed", 2))
		at(40)
		r.SetStatus(state.KindPod, Status{Failing: "timeout"})
		stop()
		s.expectFiles("xy")
		for agent, f := range s.list {
			content, _ := s.ReadClusterLog(t.Context(), agent, f.Name)
			a, err := decodeFile(s.id, f.Name, content)
			got := show(state.Merge(a.logs[logName{Node: "a"}]...))
			if err != nil || !strings.Contains(got, "Failed@32") {
				t.Errorf("the file on %s has %q: %v", agent, got, err)
			}
		}
	})
}

func TestNothingIsArchivedWhenOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		_, stop := s.start(watching(Config{Off: true}))
		time.Sleep(time.Minute)
		stop()
		s.expectFiles("")
	})
}

func TestTornFilesAreFetchedOnceAndReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.leaveFile(Config{})
		for stored, f := range s.files {
			end := len(f.content)
			f.content = append(f.content, make([]byte, 500)...)
			if stored.agent == "x" { // It is fetched first, and has also lost a part of the last segment.
				clear(f.content[end-20:])
			}
			s.files[stored] = f
		}
		r := successor()
		s.start(r)
		at(1500)
		expectPast(t, r)
		s.expectFiles("xy")
		s.with(func() {
			if s.reads != 2 {
				t.Errorf("%d files were fetched, want 2", s.reads)
			}
		})
	})
}
