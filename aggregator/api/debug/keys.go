package debug

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

const (
	// KeysPage lists the IDs of one member's gossip keys. SurveyPath, on an aggregator, lists those
	// of all members.
	KeysPage   = "/debug/keys"
	SurveyPath = "/debug/keys/fleet"
	// A survey queries surveyInFlight members at a time. Each has surveyTimeout to respond with at
	// most maxKeys bytes.
	surveyInFlight = 64
	surveyTimeout  = 5 * time.Second
	maxKeys        = 64 << 10
)

// Members lists the live members. [roster.Snapshot] implements it.
type Members interface{ Members() []roster.Member }

// A Survey collects the IDs of all members' gossip keys, for a key rotation.
type Survey struct {
	Self identity.Peer
	// Own returns the IDs of this aggregator's keys.
	Own    func() []string
	Roster func() Members
	// Expected returns the sorted names of the expected nodes.
	Expected func() []string
	// Fetch requests KeysPage from another member.
	Fetch func(ctx context.Context, m roster.Member) (*http.Response, error)
}

// ServeOwn serves [KeysPage].
func (s *Survey) ServeOwn(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, roster.KeysInUse{Keys: append([]string{}, s.Own()...)})
}

// ServeAll serves [SurveyPath].
func (s *Survey) ServeAll(w http.ResponseWriter, r *http.Request) { writeJSON(w, s.all(r.Context())) }

func writeJSON(w http.ResponseWriter, data any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_ = json.NewEncoder(w).Encode(data) // fails if the client disconnects
}

// all queries every live member, and adds an error for each expected node without an agent.
func (s *Survey) all(ctx context.Context) []roster.MemberKeys {
	expected := s.Expected()
	members := s.Roster().Members()
	found, present := make([]roster.MemberKeys, len(members)), map[string]bool{}
	var fetching errgroup.Group
	fetching.SetLimit(surveyInFlight)
	for i, m := range members {
		found[i].Peer = m.Peer()
		if m.Role == identity.Agent {
			_, known := slices.BinarySearch(expected, m.Name)
			found[i].Unexpected, present[m.Name] = !known, true
		}
		fetching.Go(func() (err error) {
			if found[i].KeysInUse, err = s.one(ctx, m); err != nil {
				found[i].Err = err.Error()
			}
			return nil
		})
	}
	_ = fetching.Wait() // the errors are in found
	for _, node := range expected {
		if !present[node] {
			found = append(found, roster.MemberKeys{Peer: identity.Peer{Role: identity.Agent, Name: node}, Err: "its agent is not here"})
		}
	}
	return found
}

func (s *Survey) one(ctx context.Context, m roster.Member) (roster.KeysInUse, error) {
	if m.Peer() == s.Self {
		return roster.KeysInUse{Keys: s.Own()}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	resp, err := s.Fetch(ctx, m)
	if err != nil {
		return roster.KeysInUse{}, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return roster.KeysInUse{}, fmt.Errorf("%s: %s", KeysPage, resp.Status)
	}
	var keys roster.KeysInUse
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxKeys)).Decode(&keys); err != nil {
		return roster.KeysInUse{}, fmt.Errorf("%s: %w", KeysPage, err)
	}
	return keys, nil
}
