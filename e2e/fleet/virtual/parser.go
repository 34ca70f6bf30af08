package virtual

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/bounded"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

// maxParsedRequests limits the requests that a sharedParser keeps. A round has about one for each application with rules.
const maxParsedRequests = 4096

// A sharedParser decodes equal requests with standing operations once for all agents. Decoding is two fifths of an
// agent's work for a round of rules. It is safe for concurrent use.
type sharedParser struct {
	store  *eval.Store
	parsed *bounded.Map[string, *eval.Request] // by body
}

func newSharedParser() *sharedParser {
	return &sharedParser{store: eval.NewStore(eval.AgentsKeep), parsed: bounded.NewMap[string, *eval.Request](maxParsedRequests, time.Minute)}
}

// parse implements [peer.Config.ParseSeries].
func (p *sharedParser) parse(body []byte) (*eval.Request, error) {
	shared, ok := p.parsed.Get(string(body))
	if !ok {
		parsed, err := p.store.ParseRequest(body)
		if err != nil || !parsed.IsStanding() {
			return parsed, err
		}
		p.parsed.Put(string(body), parsed, 1)
		shared = parsed
	}
	own := *shared
	own.Operations = slices.Clone(shared.Operations)
	return &own, nil
}
