package remotewrite

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

func TestMain(m *testing.M) {
	// No test may use the machine's AWS credentials or reach a metadata service.
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			_ = os.Unsetenv(name)
		}
	}
	for name, value := range map[string]string{"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull} {
		if err := os.Setenv(name, value); err != nil {
			panic(err)
		}
	}
	goleak.VerifyTestMain(m)
}

const slotSeconds = 15

var testConfig = Config{URL: "http://store/api/v1/push", Backfill: Backfill{Initial: "1d"}}

// A node is a [Feed] with three pods of 20 series each, and the [Marks] of its senders.
type node struct {
	t      *testing.T
	oldest int64
	want   remotewritetest.Points

	mu     sync.Mutex
	newest int64
	mark   Mark
	// fail, if it is not nil, returns the error of Add for a pod, and of Groups for "".
	fail func(pod string) error
}

// newNode returns a node whose samples begin some time ago.
func newNode(t *testing.T, ago time.Duration) *node {
	oldest := model.SlotOf(time.Now().Add(-ago), slotSeconds*time.Second)
	return &node{t: t, oldest: oldest, newest: oldest - slotSeconds, want: remotewritetest.Points{}}
}

var testPods = []Group{{Name: "auth"}, {Name: "cart"}, {Name: "pay"}}

const seriesPerPod = 20

func metricName(i int) string { return "metric_" + strconv.Itoa(i) }

func valueAt(slot int64, i int) float64 { return math.Sqrt(float64(slot + int64(i))) }

// sample samples all slots up to now.
func (n *node) sample() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for n.newest+slotSeconds <= time.Now().Unix() {
		n.newest += slotSeconds
		for _, pod := range testPods {
			for i := range seriesPerPod {
				n.want.Set(fmt.Sprintf("__name__=%q,pod=%q", metricName(i), pod.Name), n.newest*1000, valueAt(n.newest, i))
			}
		}
	}
}

// live lets time pass in which the node is sampled.
func (n *node) live(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		n.sample()
		time.Sleep(slotSeconds * time.Second)
	}
	synctest.Wait()
}

func (n *node) setFailure(fail func(pod string) error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.fail = fail
}

func (n *node) failure(pod string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.fail == nil {
		return nil
	}
	return n.fail(pod)
}

func (n *node) SlotSeconds() int64 { return slotSeconds }

func (n *node) Newest(context.Context) (slot int64, ok bool, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.newest, n.newest >= n.oldest, nil
}

func (n *node) First(_ context.Context, _, to int64) (int64, error) { return min(n.oldest, to+1), nil }

func (n *node) Groups(context.Context, int64, int64) ([]Group, error) {
	return slices.Clone(testPods), n.failure("")
}

func (n *node) Add(_ context.Context, r *Request, pod Group, from, to int64) error {
	first := max(n.oldest, (from+slotSeconds-1)/slotSeconds*slotSeconds)
	for i := range seriesPerPod {
		var samples []byte
		count := 0
		for slot := first; slot <= to; slot += slotSeconds {
			samples = AppendSample(samples, slot*1000, valueAt(slot, i))
			count++
		}
		labels := []exposition.Label{{Name: "__name__", Value: metricName(i)}, {Name: "pod", Value: pod.Name}}
		r.Add(Metadata{Type: Gauge, Help: "A gauge."}, labels, samples, count)
	}
	return n.failure(pod.Name)
}

func (n *node) Load(string) (Mark, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mark, nil
}

func (n *node) Save(m Mark) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mark = m
	return nil
}

// sender returns a sender of the node that is not running.
func (n *node) sender(to http.RoundTripper, log io.Writer) *Sender {
	return NewSender(&testConfig, Options{
		Feed: n, Marks: n, Metrics: NewMetrics(prometheus.NewRegistry()), Logger: slog.New(slog.NewTextHandler(log, nil)),
		Interval: slotSeconds * time.Second, Offset: 5 * time.Second, Transport: to,
		MaxRequest: 1 << 10, // so that there are several requests for a few pods
	})
}

// start starts a sender, which may be changed before. The returned function ends it.
func (n *node) start(to http.RoundTripper, log io.Writer, change ...func(*Sender)) (s *Sender, stop func()) {
	s = n.sender(to, log)
	for _, f := range change {
		f(s)
	}
	ctx, cancel := context.WithCancel(n.t.Context())
	done := make(chan struct{})
	go func() { defer close(done); s.Run(ctx) }()
	return s, func() { cancel(); <-done }
}

// A report is the result of [Sender.Report].
type report struct {
	Progress
	Problems obs.Problems
}

func reportOf(s *Sender) (r report) {
	r.Progress = s.Report("Sending", &r.Problems)
	return r
}
