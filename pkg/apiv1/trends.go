package apiv1

import (
	"cmp"
	"context"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// MaxTrendPods limits the pods of a [TrendRequest]. Nodes read a day of each.
const MaxTrendPods = 100

// Trends reports how full volumes are, and what grows steadily. It returns the same errors as a [query.Source].
type Trends interface {
	// Growth returns the containers of the request's pods whose memory has grown since their last start.
	Growth(ctx context.Context, q TrendRequest) ([]growth.Container, coverage.Coverage, error)
	// Volumes returns the fullest volumes.
	Volumes(ctx context.Context, q TrendRequest) (VolumeList, coverage.Coverage, error)
}

// A TrendRequest selects containers or volumes at a time. Namespace, Node and Limit concern only volumes.
type TrendRequest struct {
	Namespace, Node string
	Pods            []workload.PodName
	At              time.Time
	Limit           int
	Timeout         time.Duration
}

// A GrowthList holds the containers that grow.
type GrowthList struct {
	Containers []growth.Container `json:"containers"`
}

// A VolumeList holds volumes, the fullest first. Total counts them before the limit was applied.
type VolumeList struct {
	Volumes []Volume `json:"volumes"`
	Total   int      `json:"total"`
}

// A Volume is a persistent volume claim, which has a namespace, or a file system of a node.
type Volume struct {
	Namespace string `json:"namespace,omitempty"`
	Node      string `json:"node,omitempty"`
	// Name is that of the claim, or the mount point.
	Name string `json:"name"`
	// Capacity and Available are in bytes.
	Capacity  uint64 `json:"capacity"`
	Available uint64 `json:"available"`
	// Used and InodesUsed are the shares that are no longer available. InodesUsed is 0 if inodes have no limit.
	Used       float64 `json:"used"`
	InodesUsed float64 `json:"inodesUsed,omitempty"`
	// Growth is in bytes. It and InodeGrowth are nil unless the usage grows steadily.
	Growth      *growth.Growth `json:"growth,omitempty"`
	InodeGrowth *growth.Growth `json:"inodeGrowth,omitempty"`
}

// The valid parameters of the growth and volume routes.
var (
	growthParameters = []string{"pods", "end", "partial", "timeout"}
	volumeParameters = []string{"pods", "node", "end", "limit", "partial", "timeout"}
)

// growth serves the growth of the memory of some pods.
func (h *handler) growth(c *gin.Context) {
	q, p, err := h.parseTrend(c, growthParameters)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	all, covered, err := h.cfg.Trends.Growth(c.Request.Context(), q)
	if p.accept(c, &covered, err) {
		writeJSON(h, c, GrowthList{append([]growth.Container{}, all...)}, &covered)
	}
}

// volumes serves the volumes of the cluster or of a namespace.
func (h *handler) volumes(c *gin.Context) {
	q, p, err := h.parseTrend(c, volumeParameters)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	list, covered, err := h.cfg.Trends.Volumes(c.Request.Context(), q)
	if p.accept(c, &covered, err) {
		writeJSON(h, c, list, &covered)
	}
}

func (h *handler) parseTrend(c *gin.Context, known []string) (q TrendRequest, p params, err error) {
	if h.cfg.Trends == nil {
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
