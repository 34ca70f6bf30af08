package apiv1

import (
	"cmp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// MaxTrendPods limits the pods of a [TrendRequest]. Nodes read a day of each.
const MaxTrendPods = 100

// A TrendRequest selects containers or volumes at a time. Namespace, Node and Limit concern only volumes.
type TrendRequest struct {
	Namespace, Node string
	Pods            []workload.PodName
	At              time.Time
	Limit           int
	Timeout         time.Duration
}

// parseTrend parses the parameters that the growth and volume routes share.
func (h *handler) parseTrend(c *gin.Context, hasSource bool, known []string) (q TrendRequest, p params, err error) {
	if !hasSource {
		return q, p, query.Errorf(query.NotFound, "agents serve neither volumes nor growth; query an aggregator")
	}
	v, err := parseQuery(c)
	if err != nil {
		return q, p, err
	}
	if err := checkNames(v, known); err != nil {
		return q, p, err
	}
	if v.Has("pods") {
		if q.Pods, err = parsePods(v["pods"]); err != nil {
			return q, p, invalidParameter("pods", "%v", err)
		}
		v.Del("pods")
	}
	cfg, now := h.cfg, time.Now()
	cfg.Timeout = max(cfg.Timeout, workloadTimeout)
	p, err = parseParams(v, cfg, now, true)
	q.Namespace, q.Node, q.At = c.Param("namespace"), p.node, time.Unix(min(p.to, now.Unix()), 0)
	q.Limit, q.Timeout = cmp.Or(p.choice.limit, defaultLimit), p.timeout
	return q, p, err
}

// parsePods parses the values of a parameter such as shop/cart-0,data/db-0.
func parsePods(values []string) (pods []workload.PodName, _ error) {
	if len(values) > 1 {
		return nil, query.Errorf(query.Invalid, "it is given %d times", len(values))
	}
	for text := range strings.SplitSeq(values[0], ",") {
		namespace, name, _ := strings.Cut(text, "/")
		if namespace == "" || name == "" || max(len(namespace), len(name)) > model.MaxName || !utf8.ValidString(text) {
			return nil, query.Errorf(query.Invalid, "%.300q is not a namespace and a name such as shop/cart-0", text)
		}
		pods = append(pods, workload.PodName{Namespace: namespace, Name: name})
	}
	if len(pods) > MaxTrendPods {
		return nil, query.Errorf(query.Invalid, "it has more than %d pods", MaxTrendPods)
	}
	return pods, nil
}
