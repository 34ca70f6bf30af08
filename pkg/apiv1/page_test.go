package apiv1

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A listPage is a response with pods, or an error.
type listPage struct {
	Pods            []struct{ Name string }
	Total           *int
	TotalIsEstimate bool
	Continue        string
	Error           struct{ Parameter, Message string }
}

func getPage(t *testing.T, source query.Source, path string) (page listPage, names []string) {
	t.Helper()
	if err := json.Unmarshal(get(source, path).Body.Bytes(), &page); err != nil {
		t.Fatal(err)
	}
	for _, p := range page.Pods {
		names = append(names, p.Name)
	}
	return page, names
}

func TestPagesOfASourceThatReadsEverything(t *testing.T) {
	for parameters, want := range map[string]string{
		"limit=1":             "job | cart | web-0",
		"limit=2":             "job cart | web-0",
		"limit=3":             "job cart web-0",
		"limit=1&q=shop/":     "cart | web-0",
		"limit=1&sort=memory": "cart | web-0 | job", // The first two have the same value.
	} {
		var pages []string
		for next := ""; len(pages) == 0 || next != ""; {
			page, names := getPage(t, complete(fleet(t)), "/api/v1/pod?"+span+"&"+parameters+"&continue="+next)
			if (page.Total != nil) != (next == "") || page.TotalIsEstimate {
				t.Errorf("%s: page %d is %+v", parameters, len(pages), page)
			}
			pages = append(pages, strings.Join(names, " "))
			next = page.Continue
		}
		if got := strings.Join(pages, " | "); got != want {
			t.Errorf("%s: got %s, want %s", parameters, got, want)
		}
	}
}

// An optimist counts on pods without samples, which precede all others.
type optimist struct {
	*fake
	ended int
	delay time.Duration
}

func (o optimist) Select(ctx context.Context, q query.Request) (*query.Result, error) {
	time.Sleep(o.delay)
	r, err := o.fake.Select(ctx, q)
	if q.Page.Size <= o.ended {
		r.Rest = query.Rest{After: query.Key{Namespace: "archive", Name: fmt.Sprint(q.Page.Size)}, Count: 3 + o.ended - q.Page.Size}
	}
	return r, err
}

func TestShortPageIsFilledWhileTimeRemains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const path = "/api/v1/pod?limit=2&" + span
		page, names := getPage(t, optimist{complete(fleet(t)), 100, 0}, path)
		if !slices.Equal(names, []string{"job", "cart"}) || *page.Total != 3 || page.TotalIsEstimate {
			t.Errorf("got %+v", page)
		}
		page, _ = getPage(t, optimist{complete(fleet(t)), 100, 2 * time.Second}, path)
		if !strings.Contains(page.Error.Message, "within the timeout") {
			t.Errorf("a short first page is %+v, although no node is missing", page)
		}
		page, names = getPage(t, optimist{fleet(t), 100, 2 * time.Second}, path)
		if len(names) != 0 || page.Continue == "" || !page.TotalIsEstimate {
			t.Fatalf("a slow source gave %+v", page)
		}
		_, names = getPage(t, complete(fleet(t)), path+"&continue="+page.Continue)
		if !slices.Equal(names, []string{"job", "cart"}) {
			t.Errorf("the next page has %q", names)
		}
	})
}

func TestShareIsOneOfAllNodes(t *testing.T) {
	for partial, want := range map[string]bool{"allow": true, "deny": true, "min:0.5": false} {
		source := complete(fleet(t))
		get(source, "/api/v1/pod?limit=1&partial="+partial)
		if got := source.asked.Page != nil; got != want {
			t.Errorf("%s: the source may read only a page: %t, want %t", partial, got, want)
		}
	}
}

func TestOrderByValueOmitsTheSlotInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slot := time.Now().Unix()
		time.Sleep(8 * time.Second)
		for parameters, want := range map[string]int64{"sort=cpu": slot - 1, "limit=5": slot + 8, "sort=cpu&window=10s": slot + 8} {
			source := nodeFleet(t)
			get(source, "/api/v1/node?"+parameters)
			if source.asked.To != want {
				t.Errorf("%s: the period ends at second %d, want %d", parameters, source.asked.To-slot, want-slot)
			}
		}
	})
}

func TestContinueIsChecked(t *testing.T) {
	const path = "/api/v1/pod?step=15&" + span
	first, _ := getPage(t, fleet(t), path+"&limit=1")
	values, _ := url.ParseQuery("step=15&" + span)
	edited := func(from, to int64) string {
		b, _ := json.Marshal(token{hashRequest(&query.Request{Query: model.Query{Pods: true}}, values), item{Key: query.Key{Name: "a"}}, from, to})
		return base64.RawURLEncoding.EncodeToString(b)
	}
	for request, want := range map[string]string{
		path + "&timeout=9s&partial=allow&continue=" + first.Continue:  "",
		path + "&continue=" + edited(t0, t0+60):                        "",
		path + "&continue=" + edited(0, t0):                            "is not the field",
		path + "&continue=" + first.Continue[:20]:                      "is not the field",
		path + "&continue=e30":                                         "is not the field",
		path + "&sort=cpu&continue=" + first.Continue:                  "another request",
		"/api/v1/node?step=15&" + span + "&continue=" + first.Continue: "another request",
		"/api/v1/namespace?continue=" + first.Continue:                 "only the lists",
	} {
		page, _ := getPage(t, fleet(t), request)
		if got := page.Error.Message; (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", request, got, want)
		}
	}
}

func TestPageAfterTheLastPodIsEmpty(t *testing.T) {
	const path = "/api/v1/pod/shop?limit=1&" + span
	first, _ := getPage(t, complete(fleet(t)), path)
	if w := get(new(fake), path+"&continue="+first.Continue); w.Code != http.StatusOK {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
}
