package node

import (
	"io"
	"maps"
	"net/http"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const exporterAddress = "127.98.4.1:19100"

// startExporter runs node_exporter on the directories, with the exclusions of the sources. It returns a
// function that scrapes the metrics that are in the catalogue.
func startExporter(t *testing.T, dirs Dirs) func() values {
	testenv.Slow(t, "runs node_exporter")
	program, err := exec.LookPath("prometheus-node-exporter")
	if err != nil {
		testenv.Missing(t, err)
	}
	args := []string{
		"--web.listen-address=" + exporterAddress, "--path.procfs=" + dirs.Proc, "--path.sysfs=" + dirs.Sys, "--collector.disable-defaults",
		"--collector.filesystem.mount-points-exclude=" + ignoredMounts.String(), "--collector.filesystem.fs-types-exclude=" + ignoredTypes.String(),
		"--collector.diskstats.device-exclude=" + ignoredDisks.String(),
		"--collector.netdev.device-exclude=" + podInterfaces.String(), "--collector.netclass.ignored-devices=" + podInterfaces.String(),
	}
	for name := range strings.FieldsSeq("bonding conntrack cpu diskstats filefd filesystem loadavg mdadm meminfo netclass netdev netstat pressure stat time timex vmstat") {
		args = append(args, "--collector."+name)
	}
	cmd := exec.CommandContext(t.Context(), program, args...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	return func() values {
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
			response, err := client.Get("http://" + exporterAddress + "/metrics")
			if err == nil {
				defer response.Body.Close()
				return parseExposition(t, response.Body)
			}
			if time.Now().After(deadline) {
				t.Fatal(err)
			}
		}
	}
}

func parseExposition(t *testing.T, r io.Reader) values {
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	got := values{}
	asOurs := strings.NewReplacer(`device_error="",`, "", `",`, `", `)
	for _, m := range regexp.MustCompile(`(?m)^(\w+)(?:\{(.*)\})? (\S+)$`).FindAllStringSubmatch(string(text), -1) {
		if labelled.FamilyOf(m[1]) == nil || !strings.HasPrefix(m[1], "node_") {
			continue
		}
		if got[m[1]+"{"+asOurs.Replace(m[2])+"}"], err = strconv.ParseFloat(m[3], 64); err != nil {
			t.Fatal(err)
		}
	}
	return got
}

// without returns the values whose series do not match a regular expression.
func (v values) without(pattern string) values {
	re := regexp.MustCompile(pattern)
	maps.DeleteFunc(v, func(series string, _ float64) bool { return re.MatchString(series) })
	return v
}

// within reports whether v is between low and high, apart from rounding.
func within(v, low, high float64) bool { return v >= low*(1-1e-12) && v <= high*(1+1e-12) }

func TestSameAsNodeExporterOnFixture_Slow(t *testing.T) {
	dirs := newRoot(t)
	const notFromFiles = "scrape_collector|^node_time"
	theirs := startExporter(t, dirs)().without(notFromFiles)
	ours := read(t, NewProc(dirs, "n", resolution), time.Now()).without(notFromFiles)
	for series, v := range ours {
		if want, ok := theirs[series]; !ok || !within(v, want, want) {
			t.Errorf("%s = %v; node_exporter has %v (present: %v)", series, v, want, ok)
		}
	}
	t.Logf("compared %d series", len(ours))
}

// Both have the same series. A counter is between node_exporter's values before and after. Of the
// gauges, only the constant ones can be compared.
func TestSameAsNodeExporterOnThisMachine_Slow(t *testing.T) {
	dirs := Dirs{Proc: "/proc", Sys: "/sys", HostRoot: "/"}
	scrape := startExporter(t, dirs)
	if _, _, err := firstProcess(dirs.Proc); err != nil {
		t.Skip(err)
	}
	// Not all kernels have the file that host reads for conntrack, and not all versions have the label.
	const differs = `scrape_collector|conntrack|device_error="`
	before := scrape().without(differs)
	ours := read(t, NewProc(dirs, "n", resolution), time.Now())
	maps.Copy(ours, read(t, NewHost(dirs, "n", resolution), time.Now()))
	ours = ours.without(differs)
	after := scrape().without(differs)

	constant := regexp.MustCompile(`^node_(memory_MemTotal_bytes|filefd_maximum|filesystem_(readonly|device_error)|network_up)$`)
	for series, low := range before {
		name, _, _ := strings.Cut(series, "{")
		v, present := ours[series]
		high, lasted := after[series]
		exact := labelled.FamilyOf(name).Type == labelled.Counter && !strings.Contains(series, "iowait") || constant.MatchString(name)
		if lasted && (!present || exact && !within(v, low, high)) {
			t.Errorf("%s = %v (present: %v); node_exporter has %v and then %v", series, v, present, low, high)
		}
	}
	for series := range ours {
		_, was := before[series]
		if _, is := after[series]; !was && !is {
			t.Errorf("node_exporter lacks %s", series)
		}
	}
	t.Logf("compared %d series", len(ours))
}
