package apiv1

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/url"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

const (
	// maxToken limits the parameter continue, in bytes. The longest names take about 600.
	maxToken = 4096
	// maxGrowth limits the factor by which a page is widened after it has turned out too short.
	maxGrowth = 16
	// A page is widened only while 1/lastAttemptPart of the timeout remains.
	lastAttemptPart = 4
)

// A token is the content of the parameter continue. It names a place in the order of the list, and no node or
// position, so it stays valid on every aggregator while nodes and pods come and go.
type token struct {
	// Request is the hash of the request that the token belongs to.
	Request [8]byte `json:"request"`
	After   item    `json:"after"`
	// From and To are the period of the first page, in Unix seconds. Both are 0 if each page has the newest values.
	From int64 `json:"from,omitempty"`
	To   int64 `json:"to,omitempty"`
}

// hashRequest returns the hash of the parameters that all pages of a list must share.
func hashRequest(q *query.Request, v url.Values) [8]byte {
	if q.Pods {
		return hashList("pod/"+q.Namespace, v)
	}
	return hashList("node", v)
}

// hashList is like hashRequest for the list with some path.
func hashList(list string, v url.Values) [8]byte {
	v = maps.Clone(v)
	for _, name := range []string{"continue", "limit", "partial", "timeout"} {
		v.Del(name)
	}
	sum := sha256.Sum256([]byte(list + "?" + v.Encode()))
	return [8]byte(sum[:])
}

// resume applies the value of the parameter continue.
func (p *params) resume(text string) error {
	var t token
	b, err := base64.RawURLEncoding.DecodeString(text)
	if len(text) > maxToken || err != nil || json.Unmarshal(b, &t) != nil || !t.isValid(p) {
		return invalidParameter("continue", "it is not the field continue of a response")
	}
	if t.Request != p.request {
		return invalidParameter("continue", "it belongs to another request; only limit, partial and timeout may change between pages")
	}
	p.choice.after = t.After
	p.choice.limit = cmp.Or(p.choice.limit, defaultLimit)
	if t.To != 0 {
		p.latest = false
		p.from, p.to = t.From, t.To
	}
	return nil
}

// isValid reports whether a token stays within the limits that apply to the parameters.
func (t *token) isValid(p *params) bool {
	hasTooManySteps := p.step > 0 && (t.To-t.From)/p.step > maxSteps
	hasPeriod := t.From >= 0 && t.From <= t.To+1 && !hasTooManySteps
	return t.After.Name != "" && hasPeriod
}

// pinValues ends the period before a slot that is still being sampled, if the list is sorted by values. That
// slot would otherwise change the order between two pages.
func (p *params) pinValues(resolution time.Duration) {
	if p.choice.isByName() || p.latest {
		return
	}
	newest := model.NewestSampledSlot(time.Now(), resolution)
	if p.from <= newest {
		p.to = min(p.to, newest+int64(resolution/time.Second)-1)
	}
}

// nextToken returns the parameter continue for the page that follows a response.
func (a *response) nextToken() string {
	t := token{Request: a.params.request, After: a.page.end}
	switch {
	case !a.params.latest:
		t.From, t.To = max(0, a.params.from), a.params.to
	case !a.params.choice.isByName():
		// The next slot has another order, so later pages read this one from the history. A node that the first
		// page reports as stale may have other values there.
		t.From = cmp.Or(a.Slot, a.request.To)
		t.To = t.From
	}
	return t.encode()
}

func (t token) encode() string {
	b, _ := json.Marshal(t) // cannot fail for this type
	return base64.RawURLEncoding.EncodeToString(b)
}

// fetch sets the result of a response.
func (h *handler) fetch(ctx context.Context, a *response, q query.Request) (err error) {
	a.Result, err = h.source.Select(ctx, q)
	if err == nil && a.selection != nil {
		a.selection.apply(a.Result)
	}
	return err
}

// fetchPage is like fetch, but lets the source read only a page if the list is sorted by name. The source may count on
// nodes or pods that turn out to have no samples. fetchPage then reads more, until the page is full or time is short.
func (h *handler) fetchPage(ctx context.Context, a *response) error {
	c, q := &a.params.choice, a.request
	needsShare := a.params.partial > 0 && a.params.partial < 1 // It is a share of all nodes.
	if !a.params.wantsPages || !c.isByName() || needsShare {
		return h.fetch(ctx, a, q)
	}
	deadline := time.Now().Add(q.Timeout)
	q.Page = &query.Page{After: c.after.Key, Size: c.limit, Match: a.lists}
	for {
		err := h.fetch(ctx, a, q)
		if err != nil || a.Rest.Count == 0 {
			return err
		}
		found := 0
		for range c.candidates(q, a.Result, a.params.metrics) {
			found++
		}
		q.Timeout = time.Until(deadline)
		isLate := q.Timeout < a.request.Timeout/lastAttemptPart
		// A client that does not use pages would take a short, complete one for the whole list.
		mayBeShort := !c.isFirstPage() || !a.Coverage.WholeExceptSampleGaps()
		if found >= c.limit || (isLate && mayBeShort) {
			return nil
		}
		a.Close()
		if isLate {
			return query.Errorf(query.Unavailable, "only %d of %d items were found within the timeout; raise the parameter timeout", found, c.limit)
		}
		q.Page.Size *= min(maxGrowth, 2*c.limit/max(found, 1))
	}
}

// lists reports whether a node or pod belongs to the requested list.
func (a *response) lists(k query.Key) bool {
	isSelected := a.selection == nil || a.selection.pods[workload.PodName{Namespace: k.Namespace, Name: k.Name}]
	return isSelected && a.params.choice.matches(k)
}
