package holder

import (
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A fakeScraper only keeps its update.
type fakeScraper struct{ update targets.Update }

func (*fakeScraper) Handler() http.Handler        { return http.NotFoundHandler() }
func (s *fakeScraper) Handover() targets.Handover { return targets.Handover{Update: s.update} }

func (s *fakeScraper) Inherit(h targets.Handover) { s.update = h.Update }

func TestTargetsGoOnlyToTheNextAgent(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		const password = "Bearer hunter2"
		old, next, inherited := f.start("a"), f.start("a"), &fakeScraper{}
		old.SetScraper(&fakeScraper{targets.Update{List: &targets.List{}, Credentials: map[string]targets.Credentials{"pool": {Authorization: password}}}})
		next.SetScraper(inherited)
		f.must(next.Inherit(t.Context(), old.address))
		if got := inherited.update; got.List == nil || got.Credentials["pool"].Authorization != password {
			t.Errorf("the next agent has %+v", got)
		}

		status, body := old.request(f.identity(identity.Agent, "b"), http.MethodGet, targets.UpdatePath, "", nil)
		if status != http.StatusForbidden || strings.Contains(string(body), password) {
			t.Errorf("another node's agent got the status %d and %s", status, body)
		}
	})
}

func (*fakeScraper) LargestNamespace() string { return "" }

func (*fakeScraper) Apply(targets.Update) targets.Reply { return targets.Reply{} }
