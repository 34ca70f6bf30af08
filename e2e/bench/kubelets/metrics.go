package kubelets

import (
	"crypto/sha256"
	_ "embed"
	"fmt"
	"hash/crc32"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
)

// These are responses of a kubelet 1.34 with containerd. That of cAdvisor is reduced to the node
// and one pod, whose container "app" has a CPU limit.
var (
	//go:embed testdata/metrics.txt.zst
	recordedMetrics []byte
	//go:embed testdata/cadvisor.txt.zst
	recordedCadvisor []byte
)

// diskMetrics are missing from the recorded pod, because its kernel did not count I/O per cgroup.
var diskMetrics = []string{"container_fs_reads_bytes_total", "container_fs_writes_bytes_total", "container_fs_reads_total", "container_fs_writes_total"}

// A line is a comment or a sample of a response.
type line struct {
	text    string // of a sample, the part before its value
	sample  bool
	value   float64
	counter bool // or a part of a histogram
	stamped bool
	phase   float64 // the same for all series of a cgroup, in radians
}

// A replay serves a recorded response, whose counters and timestamps advance.
type replay struct {
	lines []line
	began time.Time
}

// AddMetrics lets the kubelet serve /metrics and /metrics/cadvisor, with the given pods. It must be
// called before the first request.
func (k *Kubelet) AddMetrics(pods []virtual.Resident) error {
	decoder, err := zstd.NewReader(nil)
	if err != nil {
		return err
	}
	defer decoder.Close()
	for path, packed := range map[string][]byte{"/metrics": recordedMetrics, "/metrics/cadvisor": recordedCadvisor} {
		text, err := decoder.DecodeAll(packed, nil)
		if err != nil {
			return fmt.Errorf("unpack the recording of %s: %w", path, err)
		}
		r, err := newReplay(withDiskIO(string(text)), pods)
		if err != nil {
			return fmt.Errorf("parse the recording of %s: %w", path, err)
		}
		k.mux.Handle("GET "+path, r)
	}
	return nil
}

// withDiskIO gives the recorded pod a disk, which has the values of the pod's page cache.
func withDiskIO(text string) string {
	cached := regexp.MustCompile(`(?m)^container_memory_cache(\{container="\w*",)(id="/[^"].*\n)`).FindAllStringSubmatch(text, -1)
	if cached == nil {
		return text
	}
	for _, name := range diskMetrics {
		header := "# TYPE " + name + " counter\n"
		if !strings.Contains(text, header) {
			text += header
		}
		samples := header
		for _, parts := range cached {
			samples += name + parts[1] + `device="/dev/vda",` + parts[2]
		}
		text = strings.Replace(text, header, samples, 1)
	}
	return text
}

var (
	recordedPod = regexp.MustCompile(`namespace="shop",pod="throttled-[^"]+"`)
	// recordedID matches the UID of a pod and the ID of a container.
	recordedID = regexp.MustCompile(`[0-9a-f-]{36,64}`)
	cgroupID   = regexp.MustCompile(`\bid="[^"]*"`)
)

// newReplay parses a response, and repeats the series of the recorded pod for each of the pods.
func newReplay(text string, pods []virtual.Resident) (*replay, error) {
	r := &replay{began: time.Now()}
	counter := false
	for row := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		if strings.HasPrefix(row, "#") {
			counter = strings.HasSuffix(row, " counter") || strings.HasSuffix(row, " histogram")
			r.lines = append(r.lines, line{text: row})
			continue
		}
		end := max(strings.LastIndexByte(row, '}')+1, strings.IndexByte(row, ' '))
		fields := strings.Fields(row[end:])
		value, err := strconv.ParseFloat(fields[0], 64)
		if err != nil {
			return nil, err
		}
		for _, series := range forPods(row[:end], pods) {
			phase := float64(crc32.ChecksumIEEE([]byte(cgroupID.FindString(series))) % 1000)
			r.lines = append(r.lines, line{series, true, value, counter, len(fields) > 1, phase})
		}
	}
	return r, nil
}

// forPods returns the series that take the place of a recorded one.
func forPods(series string, pods []virtual.Resident) (all []string) {
	if !recordedPod.MatchString(series) {
		return []string{series}
	}
	for _, p := range pods {
		containers := []string{""}
		if strings.Contains(series, `container="app"`) {
			containers = p.Containers
		}
		own := recordedPod.ReplaceAllLiteralString(series, fmt.Sprintf("namespace=%q,pod=%q", p.Namespace, p.Name))
		for _, name := range containers {
			all = append(all, recordedID.ReplaceAllStringFunc(strings.Replace(own, `container="app"`, `container="`+name+`"`, 1), func(id string) string {
				if strings.Contains(id, "-") {
					return p.UID
				}
				return fmt.Sprintf("%x", sha256.Sum256([]byte(id+p.UID+name)))
			}))
		}
	}
	return all
}

// ServeHTTP implements [http.Handler].
func (r *replay) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	// A counter grows by its recorded value in about this time, in seconds.
	const recordedAge = 600
	now := time.Now()
	elapsed := now.Sub(r.began).Seconds()
	var body []byte
	for _, l := range r.lines {
		if body = append(body, l.text...); l.sample {
			v, wave := l.value, math.Sin(elapsed/20+l.phase)
			if l.counter {
				v *= 1 + (elapsed+10*wave)/recordedAge
			} else if strings.Contains(l.text, "_memory_") {
				v *= 1 + wave/20
			}
			if l.value == math.Floor(l.value) {
				v = math.Floor(v)
			}
			body = strconv.AppendFloat(append(body, ' '), v, 'g', -1, 64)
		}
		if l.stamped { // cAdvisor has measured each cgroup up to 10 s ago.
			body = strconv.AppendInt(append(body, ' '), now.UnixMilli()-int64(5000*(1+math.Sin(elapsed+l.phase))), 10)
		}
		body = append(body, '\n')
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8; escaping=underscores")
	writeCompressed(w, req, body)
}
