package api

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// onlyPods is a day without samples of the node itself.
type onlyPods struct{ *day }

func (d onlyPods) Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error] {
	if !q.Pods {
		return func(func([]byte, error) bool) {}
	}
	return d.day.Chunks(ctx, q)
}

func TestLocalRankings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Unix(dayBegin+25*3600, 0)))
		for _, c := range []struct {
			path, served string
			disk         error
			status       int
			want         string
		}{
			{"pods?sort=name&limit=1&step=1h", "shop", nil, http.StatusOK, `{"items":[{"namespace":"shop","name":"pod-000","node":"node-1","first":1795219200,"last":1795305585,`},
			{"containers?q=pod-001", "shop", nil, http.StatusOK, `"total":2,"coverage":{"expected":1,"asked":1,"answered":1,"complete":true`},
			{"namespaces?limit=0", "other", nil, http.StatusOK, `{"items":[],"total":0,`},
			{"pods?namespace=shop", "other", nil, http.StatusNotFound, "--namespaces"},
			{"pods?limit=0", "shop", errors.New("bad disk"), http.StatusOK, "bad disk"},
			{"pods?node=node-2", "shop", nil, http.StatusNotFound, "query an aggregator"},
			{"pods?labelSelector=app", "shop", nil, http.StatusBadRequest, "query an aggregator"},
			{"workloads?limit=0", "shop", nil, http.StatusNotFound, "query an aggregator"},
		} {
			d, w := newDay(t, 2), httptest.NewRecorder()
			d.fail = func(context.Context, int, int) error { return c.disk }
			rankings := Rankings{Node: "node-1", Ring: onlyPods{d}, Policy: query.Policy{Anonymous: true, Namespaces: []string{c.served}}}
			apiv1.New(apiv1.Config{Resolution: 15 * time.Second, Top: rankings}, nil).
				ServeHTTP(w, httptest.NewRequest(http.MethodGet, fmt.Sprintf("/api/v1/top/%s&start=%d&end=%d", c.path, dayBegin, dayBegin+24*3600-1), nil))
			if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
				t.Errorf("%s: status %d, want %d and %s: %s", c.path, w.Code, c.status, c.want, w.Body)
			}
		}
	})
}
