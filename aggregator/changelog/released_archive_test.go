package changelog

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"fmt"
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

// withClusterLog runs a test for each release that has a cluster log, at the time of its recording.
func withClusterLog(t *testing.T, test func(*testing.T, released.ClusterLog)) {
	released.Since(t, released.FirstWithScraping, func(t *testing.T, v released.Version) {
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

// From the file of a released aggregator, a new one restores the logs that it had.
func TestReleasedClusterLog(t *testing.T) {
	withClusterLog(t, func(t *testing.T, recorded released.ClusterLog) {
		s := newShelf(t)
		trustAlso(t, s.id, recorded.CA)
		s.files[storedFile{"x", recorded.File}] = shelved{recorded.Read.Response, time.Now()}
		r := New(Config{})
		for kind := range recorded.KindLogs {
			r.Replace(kind, nil)
		}
		s.start(r)
		time.Sleep(listWait + recheckInterval) // The release may have watched more kinds.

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
			l, _ := r.KindLog(kind, &recorded.Filter)
			compare(string(kind), l, want)
		}
	})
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
	withClusterLog(t, func(t *testing.T, recorded released.ClusterLog) {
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
