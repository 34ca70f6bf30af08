package changelog

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withClusterLog runs a test for a release and each later one, at the time of its recording.
func withClusterLog(t *testing.T, first released.Version, test func(*testing.T, released.ClusterLog)) {
	released.Since(t, first, func(t *testing.T, v released.Version) {
		recorded := v.ClusterLog(t)
		synctest.Test(t, func(t *testing.T) {
			released.SleepUntil(recorded.Time)
			test(t, recorded)
		})
	})
}

// trustAlso makes an identity trust the CA with a certificate in DER.
func trustAlso(t *testing.T, id *identity.Source, der []byte) {
	ca, err := x509.ParseCertificate(der)
	must(t, err)
	own, err := identitytest.New(t.TempDir())
	must(t, err)
	cert, err := own.IssueInMemory(id.Self())
	must(t, err)
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	roots.AddCert(own.Cert)
	must(t, id.Install(cert, roots))
}

// restoreReleased returns a new recorder that has restored the file of a released aggregator.
func restoreReleased(t *testing.T, recorded released.ClusterLog) *Recorder {
	s := newShelf(t)
	trustAlso(t, s.id, recorded.CA)
	s.files[storedFile{"x", recorded.File}] = shelved{recorded.Read.Response, time.Now()}
	r := New(Config{})
	for kind := range recorded.KindLogs {
		r.Replace(kind, nil)
	}
	s.start(r)
	time.Sleep(listWait + recheckInterval) // The release may have watched more kinds.
	return r
}

// From the file of a released aggregator, a new one restores the logs that it had.
func TestReleasedClusterLog(t *testing.T) {
	withClusterLog(t, released.FirstWithScraping, func(t *testing.T, recorded released.ClusterLog) {
		r := restoreReleased(t, recorded)
		compare := func(name string, l state.Log, want []byte) {
			got, err := json.Marshal(l)
			must(t, err)
			if m := released.Missing(t, want, got); m != "" {
				t.Errorf("the log of %s differs: %s", name, m)
			}
		}
		for node, want := range recorded.NodeLogs {
			compare(node, r.NodeLog(node, &recorded.Filter), want)
		}
		for kind, want := range recorded.KindLogs {
			if kind == state.KindAlert {
				continue // See TestReleasedAlertHistory.
			}
			l, _ := r.KindLog(kind, &recorded.Filter)
			compare(string(kind), l, want)
		}
	})
}

// The restored log has each type of record about targets that were not scraped.
func TestReleasedUnscraped(t *testing.T) {
	withClusterLog(t, released.FirstWithPacks, func(t *testing.T, recorded released.ClusterLog) {
		log, _ := restoreReleased(t, recorded).KindLog(state.KindUnscraped, &recorded.Filter)
		var records []state.Unscraped
		for _, h := range log.Histories {
			for _, v := range h.Versions {
				if v.Object != nil {
					records = append(records, *v.Object.Unscraped)
				}
			}
		}
		expectEach(t, records, map[string]func(state.Unscraped) bool{
			"a node that is down":              func(u state.Unscraped) bool { return u.Down },
			"a refused target":                 func(u state.Unscraped) bool { return u.Refused && u.Why != "" },
			"a remote target without an agent": func(u state.Unscraped) bool { return u.Remote },
			"a target that was added":          func(u state.Unscraped) bool { return u.Instance != 0 && !u.Removed },
			"a target that has moved":          func(u state.Unscraped) bool { return u.Removed && u.Moved },
		})
	})
}

// The restored log has the conditions of autoscalers.
func TestReleasedAutoscalers(t *testing.T) {
	withClusterLog(t, released.FirstWithAnchors, func(t *testing.T, recorded released.ClusterLog) {
		log, _ := restoreReleased(t, recorded).KindLog(state.KindAutoscaler, &recorded.Filter)
		var conditions []state.Condition
		for _, h := range log.Histories {
			for _, v := range h.Versions {
				if v.Object != nil {
					conditions = append(conditions, v.Object.Resource.Conditions...)
				}
			}
		}
		expectEach(t, conditions, map[string]func(state.Condition) bool{
			"a fault":     func(c state.Condition) bool { return c.Type == "ScalingActive" && c.Status == "False" },
			"a limit":     func(c state.Condition) bool { return c.Type == "ScalingLimited" && c.Reason == "TooManyReplicas" },
			"a beginning": func(c state.Condition) bool { return c.Since > 0 },
		})
	})
}

// The restored log has the history of alerts. The release kept only the last version of each record in memory, but its
// file has earlier versions too. So the test compares the joined versions.
func TestReleasedAlertHistory(t *testing.T) {
	withClusterLog(t, released.FirstWithPacks, func(t *testing.T, recorded released.ClusterLog) {
		log, _ := restoreReleased(t, recorded).KindLog(state.KindAlert, &recorded.Filter)
		var recordedLog state.Log
		must(t, json.Unmarshal(recorded.KindLogs[state.KindAlert], &recordedLog))
		got := alertsOf(log)
		if want := alertsOf(recordedLog); !reflect.DeepEqual(got, want) {
			t.Errorf("the alerts are\n%+v\nwant\n%+v", got, want)
		}
		expectEach(t, slices.Collect(maps.Values(got)), map[string]func(state.Alert) bool{
			"the time of evaluations": func(a state.Alert) bool { return a.Evaluating },
			"a pending alert":         func(a state.Alert) bool { return !a.Evaluating && len(a.Firing) == 0 },
			"a firing alert":          func(a state.Alert) bool { return len(a.Firing) > 0 && a.Active.To > recorded.Time },
			"a resolved alert":        func(a state.Alert) bool { return len(a.Firing) > 0 && a.Active.To < recorded.Time },
			"a silenced alert":        func(a state.Alert) bool { return len(a.Silenced) > 0 },
		})
	})
}

func alertsOf(log state.Log) map[state.Ref]state.Alert {
	alerts := map[state.Ref]state.Alert{}
	for _, h := range log.Histories {
		alerts[h.Ref] = h.Alert()
	}
	return alerts
}

// expectEach checks that each named condition holds for some record.
func expectEach[T any](t *testing.T, records []T, conditions map[string]func(T) bool) {
	t.Helper()
	for name, holds := range conditions {
		if !slices.ContainsFunc(records, holds) {
			t.Errorf("none of %d records describes %s", len(records), name)
		}
	}
}

// splitSegment parses a segment as the releases do.
func splitSegment(segment []byte) (signed int64, signature, content []byte) {
	const headerSize = 16
	contentAt := headerSize + binary.BigEndian.Uint32(segment[4:])
	end := contentAt + binary.BigEndian.Uint32(segment)
	return int64(binary.BigEndian.Uint64(segment[8:])), segment[headerSize:contentAt], segment[contentAt:end]
}

// The segments of a release are written and signed again as the release reads them.
func TestReleasedSegments(t *testing.T) {
	withClusterLog(t, released.FirstWithScraping, func(t *testing.T, recorded released.ClusterLog) {
		id, _ := newIdentities(t)
		var offset int64
		for _, c := range recorded.Writes {
			_, _, content := splitSegment(c.Body)
			text := released.Gunzip(t, content)
			in := json.NewDecoder(bytes.NewReader(text))
			var head segmentHead
			must(t, in.Decode(&head))
			var pieces []piece
			for in.More() {
				var p piece
				must(t, in.Decode(&p))
				pieces = append(pieces, p)
			}

			written, err := encodeSegment(id, recorded.File, offset, head.summary, slices.Values(pieces))
			must(t, err)
			signed, signature, content := splitSegment(written)
			if m := released.MissingInLines(t, text, released.Gunzip(t, content)); m != "" {
				t.Fatalf("the segment at %d is written differently: %s", offset, m)
			}
			statement := fmt.Appendf(nil, "rollcall cluster log 1 file=%s offset=%d signed=%d sha256=%x", recorded.File, offset, signed, sha256.Sum256(content))
			if _, err := id.Verify(statement, signature, time.Unix(signed, 0)); err != nil {
				t.Fatalf("the segment at %d is signed differently: %v", offset, err)
			}
			offset += int64(len(c.Body))
		}
	})
}
