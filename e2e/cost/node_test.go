package cost

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/standin"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/track"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	nodeName   = "node-1"
	resolution = 15 * time.Second
	// begin is the start of the history and of a block, in Unix seconds.
	begin = 1795230000
	// The node has 11 namespaces with two workloads each.
	nodePods, namespacePods, workloadPods = 110, 10, 5
	// rolloutEvery is the time between the rollouts of two workloads, in seconds.
	rolloutEvery = 10007
	// restartEvery is the number of slots between two restarts of a container.
	restartEvery = 20011
	// rareMetrics are sampled once a minute.
	rareMetrics = 1<<model.NetworkRx | 1<<model.NetworkTx | 1<<model.RootFS | 1<<model.Logs | 1<<model.Ephemeral |
		1<<model.PSIIOSome | 1<<model.PSIIOFull | model.Extended
)

// A pod is one revision of a replica.
type pod struct {
	model.PodRef
	replica    int
	containers []string
	track      *track.Track
	// from and to are its first slot and the end of its life, in Unix seconds.
	from, to int64
}

// newPod returns a pod that starts at a time in Unix seconds. Every second workload has two containers.
func newPod(recording *track.Recording, replica, revision int, start, end int64) *pod {
	workload := replica / workloadPods
	containers := []string{"app", "proxy"}[:1+workload%2]
	return &pod{
		PodRef: model.PodRef{
			Namespace: fmt.Sprintf("team-%02d", replica/namespacePods),
			Name:      fmt.Sprintf("service-%02d-7d9c6b5f%02d-x1%03d", workload, revision, replica),
			UID:       fmt.Sprintf("3f2a9c1e-5b7d-4c1a-%04d-%012d", revision, replica),
		},
		replica:    replica,
		containers: containers,
		track:      recording.PodTrack(replica%recording.Pods(), len(containers), uint64(replica*100+revision), start),
		from:       start + int64(resolution.Seconds()),
		to:         end,
	}
}

// newPods returns both revisions of all replicas, sorted.
func newPods(recording *track.Recording) (all []*pod) {
	const day = 24 * 3600
	for replica := range nodePods {
		rollout := begin + int64(1+replica/workloadPods)*rolloutEvery + int64(replica%workloadPods)*40
		all = append(all, newPod(recording, replica, 1, begin-day, rollout))
		all = append(all, newPod(recording, replica, 2, rollout, rollout+3*day))
	}
	slices.SortFunc(all, func(a, b *pod) int { return a.Compare(b.PodRef) })
	return all
}

// next returns the pod's samples of its next slot.
func (p *pod) next(slot int64) model.PodSamples {
	if (slot/int64(resolution.Seconds())+int64(p.replica)*523)%restartEvery == 0 {
		p.track.Restart(0, slot-5)
	}
	samples := samplesOf(p.track, slot)
	for i, name := range p.containers {
		samples[1+i].Name = name
	}
	return model.PodSamples{Pod: p.PodRef, Samples: samples}
}

// samplesOf returns a copy of a track's samples of its next slot.
func samplesOf(t *track.Track, slot int64) []model.Sample {
	samples := slices.Clone(t.Next(slot))
	if slot%60 != 0 {
		for i := range samples {
			samples[i].Keep(^rareMetrics)
		}
	}
	return samples
}

func openRing(fs vfs.FS) *ring.Ring {
	cfg := ring.Config{Dir: "data", FS: fs, Node: nodeName, Resolution: resolution, Retention: 48 * time.Hour, DiskTimeout: time.Minute}
	return ring.Open(cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
}

// writeHistory returns a disk with the closed blocks of a full node from begin until end, in Unix seconds.
func writeHistory(t *testing.T, end int64) vfs.FS {
	t.Helper()
	recording, err := track.Unpack(standin.Recording())
	if err != nil {
		t.Fatal(err)
	}
	node := recording.NodeTrack(1, begin-1)
	pods := newPods(recording)
	fs := vfs.NewMem()
	r := openRing(fs)
	for slot := int64(begin); slot <= end; slot += int64(resolution.Seconds()) {
		groups := []model.PodSamples{{Samples: samplesOf(node, slot)}}
		for _, p := range pods {
			if p.from <= slot && slot < p.to {
				groups = append(groups, p.next(slot))
			}
		}
		if err := r.Append(slot, &model.Scrape{Groups: groups}); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	return fs
}

// A countingFS counts the bytes that are read from Pebble's tables.
type countingFS struct {
	vfs.FS
	bytes atomic.Int64
}

func (fs *countingFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, opts...)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return countingFile{f, &fs.bytes}, nil
}

type countingFile struct {
	vfs.File
	bytes *atomic.Int64
}

func (f countingFile) ReadAt(b []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(b, offset)
	f.bytes.Add(int64(n))
	return n, err
}
