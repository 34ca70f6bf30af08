package changelog

import (
	"crypto/x509"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// newIdentities returns the identities of an aggregator and an agent under a new CA.
func newIdentities(t testing.TB) (aggregator, agent *identity.Source) {
	authority, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(authority.Cert)
	issue := func(role identity.Role) *identity.Source {
		peer := identity.Peer{Role: role, Name: "member"}
		cert, err := authority.IssueInMemory(peer, identitytest.NotAfter(time.Now().Add(100*time.Hour)))
		if err != nil {
			t.Fatal(err)
		}
		id := identity.New(peer, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if err := id.Install(cert, roots); err != nil {
			t.Fatal(err)
		}
		return id
	}
	return issue(identity.Aggregator), issue(identity.Agent)
}

// extend returns the file "f" with a further segment of a recorder whose nodes have no agents.
func extend(t testing.TB, id *identity.Source, file []byte, r *Recorder) []byte {
	s := r.summarize()
	segment, err := encodeSegment(id, "f", int64(len(file)), s, r.pieces(slices.Sorted(maps.Keys(s.Watches)), nil, len(file) == 0))
	if err != nil {
		t.Fatal(err)
	}
	return slices.Concat(file, segment)
}

func decoded(t testing.TB, id *identity.Source, file []byte) *archived {
	a, err := decodeFile(id, "f", file)
	if err != nil {
		t.Fatal(err)
	}
	return &a
}

func TestOnlyValidSegmentsAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id, agent := newIdentities(t)
		foreign, _ := newIdentities(t)
		r := watching(Config{}, pod("p", "a", "Pending", 1))
		first := extend(t, id, nil, r)
		time.Sleep(10 * time.Second)
		r.Record(pod("p", "a", "Running", 2))
		both := extend(t, id, first, r)
		second := both[len(first):]
		damaged := func(at int) []byte {
			b := slices.Clone(both)
			b[at] ^= 1
			return b
		}
		const none, one, two = "", " p: Pending@0", "[0,10) p: Pending@0 Running@10"
		for name, c := range map[string]struct {
			file    string
			content []byte
			want    string
		}{
			"intact":                 {"f", both, two},
			"cut in the header":      {"f", both[:len(first)+3], one},
			"cut in the content":     {"f", both[:len(both)-1], one},
			"damaged length":         {"f", damaged(len(first)), one},
			"damaged time":           {"f", damaged(len(first) + 15), one},
			"damaged content":        {"f", damaged(len(both) - 1), one},
			"damaged first segment":  {"f", damaged(len(first) - 1), none},
			"a segment is missing":   {"f", second, none},
			"a segment is repeated":  {"f", slices.Concat(both, second), two},
			"another name":           {"g", both, none},
			"extended by an agent":   {"f", extend(t, agent, first, r), one},
			"signed by a foreign CA": {"f", extend(t, foreign, nil, r), none},
		} {
			a, err := decodeFile(id, c.file, c.content)
			if (err == nil) != (name == "intact") {
				t.Errorf("%s: the error is %v", name, err)
			}
			expect(t, name, state.Union(a.logs[logName{Node: "a"}]...), c.want)
		}
	})
}

func TestSegmentHasOnlyNewVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id, _ := newIdentities(t)
		r := watching(Config{}, pod("p", "a", "1", 1), pod("quiet", "a", "1", 1))
		next := func(change func()) state.Log {
			file := extend(t, id, nil, r)
			time.Sleep(10 * time.Second)
			change()
			time.Sleep(10 * time.Second)
			return decoded(t, id, extend(t, id, file, r)).logs[logName{Node: "a"}][1]
		}
		next(func() { r.Record(pod("p", "a", "2", 2)) })
		expect(t, "a change", next(func() { r.Record(pod("p", "a", "3", 3)) }), "[20,40) p: 2@10 3@30")
		late := pod("p", "a", "4", 4)
		late.At = epoch + 35
		expect(t, "a late change", next(func() { r.Record(late); r.Record(pod("p", "a", "5", 5)) }), "[40,60) p: 3@30 4@35 5@50")
	})
}

func TestRevokedEndLeavesTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id, _ := newIdentities(t)
		r := watching(Config{}, pod("p", "a", "Running", 1))
		time.Sleep(10 * time.Second)
		r.Replace(state.KindPod, nil) // a stale list
		file := extend(t, id, nil, r)
		r.Record(pod("p", "a", "Running", 1))
		a := decoded(t, id, extend(t, id, file, r))
		expect(t, "file", state.Union(a.logs[logName{Node: "a"}]...), "[0,10) p: Running@0")
	})
}
