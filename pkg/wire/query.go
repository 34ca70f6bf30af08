package wire

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// ChunksPath is the path that serves the chunks that match a query.
	ChunksPath = "/peer/v1/chunks"
	// LatestPath is the path that serves the newest scrape.
	LatestPath = "/peer/v1/latest"
	// DebugPath is the peer API's prefix of the agent's debug pages:
	// DebugPath + "ring" is the agent's /debug/ring.
	DebugPath = "/peer/v1/debug/"
	// ContentType is the type of a stream of frames.
	ContentType = "application/vnd.rollcall.frames"
)

// Values encodes a query as URL parameters.
func Values(q model.Query) url.Values {
	v := url.Values{}
	v.Set("from", strconv.FormatInt(q.From, 10))
	v.Set("to", strconv.FormatInt(q.To, 10))
	if q.Pods {
		v.Set("pods", "true")
	}
	if q.Volumes {
		v.Set("volumes", "true")
	}
	for name, value := range map[string]string{"namespace": q.Namespace, "pod": q.Pod, "container": q.Container} {
		if value != "" {
			v.Set(name, value)
		}
	}
	if q.Where != nil {
		v.Set("where", q.Where.String())
	}
	if q.NoOwn {
		v.Set("own", "false")
	}
	if q.Sum {
		v.Set("sum", "true")
	}
	if q.Metrics != 0 {
		v.Set("metrics", strconv.FormatUint(uint64(q.Metrics), 10))
	}
	if q.Step != 0 {
		v.Set("step", strconv.FormatInt(q.Step, 10))
		v.Set("agg", string(q.Agg))
	}
	return v
}

// ParseQuery is the inverse of [Values]. It rejects unknown parameters, because ignoring
// one would produce a wrong result.
func ParseQuery(v url.Values) (model.Query, error) {
	var q model.Query
	err := parse(v, func(name, value string) (err error) {
		switch name {
		case "from":
			q.From, err = strconv.ParseInt(value, 10, 64)
		case "to":
			q.To, err = strconv.ParseInt(value, 10, 64)
		case "pods":
			q.Pods, err = strconv.ParseBool(value)
		case "volumes":
			q.Volumes, err = strconv.ParseBool(value)
		case "namespace":
			q.Namespace = value
		case "pod":
			q.Pod = value
		case "container":
			q.Container = value
		case "where":
			q.Where, err = model.ParseSelector(value)
		case "own":
			var own bool
			own, err = strconv.ParseBool(value)
			q.NoOwn = !own
		case "sum":
			q.Sum, err = strconv.ParseBool(value)
		case "metrics":
			var set uint64
			set, err = strconv.ParseUint(value, 10, 32)
			q.Metrics = model.Metrics(set)
			if err == nil && (q.Metrics == 0 || q.Metrics&^model.AllMetrics != 0) {
				// They may come from a newer version. Omitting them would produce a wrong result.
				err = errors.New("not a set of known metrics")
			}
		case "step":
			q.Step, err = strconv.ParseInt(value, 10, 32)
			if err == nil && q.Step <= 0 {
				err = errors.New("not positive")
			}
		case "agg":
			q.Agg, err = model.ParseAggregate(value)
		default:
			err = errUnknown
		}
		return err
	})
	if err != nil {
		return q, err
	}
	switch {
	case !v.Has("from") || !v.Has("to"):
		return q, errors.New("parameters from and to are needed")
	case q.From > q.To:
		return q, fmt.Errorf("from %d is after to %d", q.From, q.To)
	case q.Pod != "" && q.Namespace == "":
		return q, errors.New("parameter pod needs a namespace")
	case q.Container != "" && q.Pod == "":
		return q, errors.New("parameter container needs a pod")
	case !q.Pods && q.Namespace != "":
		return q, errors.New("parameter namespace needs pods=true")
	case !q.Pods && q.Volumes:
		return q, errors.New("parameter volumes needs pods=true")
	case !q.Pods && q.NoOwn:
		return q, errors.New("parameter own=false needs pods=true")
	case q.Sum && (!q.Pods || q.NoOwn || q.Container != ""):
		return q, errors.New("parameter sum needs pods=true, and all rows of the pods")
	case v.Has("step") != v.Has("agg"):
		return q, errors.New("parameters step and agg need each other")
	}
	return q, nil
}

// A Latest is a request for a node's newest scrape. The response has a chunk with one row
// for the node and for each of its pods.
type Latest struct {
	// To is the newest slot that the agent may return, in Unix seconds. It makes all nodes
	// return the same slot.
	To int64
	// Since is the slot of the previous response, in Unix seconds. The agent lists the pods
	// that have samples since then but are not in the scrape. If Since is 0, it considers
	// all stored samples.
	Since int64
	// Late permits the agent to return slot To even if that slot is late, provided that no
	// older slot is still visible.
	//
	// A slot is late if it reached the ring after [model.VisibleFrom]. Earlier requests got
	// the previous slot, so later requests get it too. Older aggregators set Late if they
	// have no data for the node. Newer ones wait for the next slot, so that no aggregator is
	// ahead of another.
	Late bool
	// Base may be nil. It needs roster.CanAbridge.
	Base *Base
}

// SinceEver, as [Latest.Since], lists all pods for an aggregator that does not wait for the scrape. The list
// may take longer than others, and exceed [MaxListedPods].
const SinceEver = 1

// Values encodes the request as URL parameters.
func (l Latest) Values() url.Values {
	v := url.Values{"to": {strconv.FormatInt(l.To, 10)}, "since": {strconv.FormatInt(l.Since, 10)}}
	if l.Late {
		v.Set("late", "true")
	}
	if l.Base != nil {
		v.Set(BaseParam, l.Base.String())
	}
	return v
}

// ParseLatest is the inverse of [Latest.Values]. It rejects unknown parameters.
func ParseLatest(v url.Values) (l Latest, err error) {
	err = parse(v, func(name, value string) (err error) {
		switch name {
		case "to":
			l.To, err = strconv.ParseInt(value, 10, 64)
		case "since":
			l.Since, err = strconv.ParseInt(value, 10, 64)
		case "late":
			l.Late, err = strconv.ParseBool(value)
		case BaseParam:
			l.Base, err = parseBase(value)
		default:
			err = errUnknown
		}
		return err
	})
	if err == nil && (!v.Has("to") || !v.Has("since")) {
		err = errors.New("parameters to and since are needed")
	}
	return l, err
}

var errUnknown = errors.New("unknown")

// parse calls visit for each parameter. It rejects repeated parameters.
func parse(v url.Values, visit func(name, value string) error) error {
	for name, values := range v {
		if len(values) > 1 {
			return fmt.Errorf("parameter %q is given %d times", name, len(values))
		}
		if err := visit(name, values[0]); err != nil {
			return fmt.Errorf("parameter %q: %w", name, err)
		}
	}
	return nil
}
