package web

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// testSilences adds silences to the responses, because the demo has no API server to store them.
func testSilences(b *tab, s *story) {
	cart := state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "cart"}
	all := []silence.Silence{
		{ID: "rollout", Object: cart, Until: time.Now().Add(time.Hour), Reason: markup},
		{ID: "spare", Object: state.Ref{Kind: state.KindNode, Name: "node-1"}, Alert: "NodeNotReady", Reason: strings.Repeat("x", 200)},
		{ID: "typo", Object: cart, Error: "until is not a time"},
	}
	first, err := json.Marshal(all[0])
	b.must(err)
	list, err := json.Marshal(all)
	b.must(err)
	u := visit(b, s.replacing(
		`"silences":[]`, fmt.Sprintf(`"silences":%s`, list),
		`"activeAt":`, fmt.Sprintf(`"silence":%s,"activeAt":`, first),
		`"alerting":{`, `"alerting":{"silenced":1,`,
	)+"/#/")
	b.shows("#problems", "firing (1 silenced)")
	u.follow("#problems > p a", "Alerts")
	b.shows("#alerts", "Firing, but silenced", "Silenced until", markup, "permanently", "Until is not a time.", "silence end rollout -n shop")
	await(b, `document.images.length`, 0)
	b.pictures("silences")
	b.open("about:blank")
}
