package direct

import (
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// maxListed limits the nodes on the debug page.
const maxListed = 1000

// A Status is the content of /debug/kubelets.
type Status struct {
	obs.Problems `json:"problems"`
	// Read counts the nodes that are read, and Failing those without a current sample.
	Read    int `json:"read"`
	Failing int `json:"failing"`
	// Bytes is the memory that the history takes.
	Bytes    int          `json:"bytes"`
	MaxBytes int          `json:"maxBytes"`
	Nodes    []NodeStatus `json:"nodes"`
}

// A NodeStatus describes one kubelet.
type NodeStatus struct {
	Node string `json:"node"`
	// Since and Newest are the first and the last slot in memory.
	Since  time.Time `json:"since,omitzero"`
	Newest time.Time `json:"newest,omitzero"`
	// LightOnly is set while only CPU and memory are read, because the full form is slow or fails.
	LightOnly bool   `json:"lightOnly,omitempty"`
	Error     string `json:"error,omitempty"`
	// Skew is set while the node's measurements are dated too far from their slots.
	Skew string `json:"skew,omitempty"`
	// Skipped describes the invalid parts of the last response, such as a pod with an invalid value.
	Skipped []string `json:"skipped,omitempty"`
}

// Status returns the state of all kubelets.
func (r *Reader) Status() Status {
	s := r.current.Load()
	all := Status{Problems: obs.Problems{}, Read: len(s.names), Bytes: r.bytes(), MaxBytes: r.cfg.MaxBytes, Nodes: []NodeStatus{}}
	var example string
	var skewed, lackingPods []string
	for _, name := range s.names {
		n := s.nodes[name]
		last := n.sampler.Status()
		one := NodeStatus{Node: name, LightOnly: errors.Is(last.Err, sampler.ErrLightOnly), Skipped: last.Response.Skipped}
		newest, why := n.kubeletFailure(time.Now().Unix())
		if newest != 0 {
			one.Since, one.Newest = time.Unix(n.history.since(), 0).UTC(), time.Unix(newest, 0).UTC()
		}
		if why != nil {
			one.Error = why.Error()
			all.Failing++
			if example == "" {
				example = name + ": " + one.Error
			}
		}
		if last.Response.LacksPods {
			lackingPods = append(lackingPods, name)
		}
		if skew := n.history.skewed(); why == nil && skew.slots.Bounds().To > newest {
			one.Skew = skew.String()
			skewed = append(skewed, name+": "+one.Skew)
		}
		if len(all.Nodes) < maxListed {
			all.Nodes = append(all.Nodes, one)
		}
	}
	if all.Failing > 0 {
		all.Problems = append(all.Problems, fmt.Sprintf("The kubelets of %d of %s without an agent cannot be read. %s", all.Failing, obs.Count(all.Read, "node"), example))
	}
	if len(lackingPods) > 0 {
		const text = "The kubelets of %s report invalid values for some pods, so results lack their samples. See the field skipped of %s."
		all.Problems = append(all.Problems, fmt.Sprintf(text, obs.Count(len(lackingPods), "node"), lackingPods[0]))
	}
	if len(skewed) > 0 {
		all.Problems = append(all.Problems, fmt.Sprintf("PromQL lacks samples of %s without an agent. %s", obs.Count(len(skewed), "node"), skewed[0]))
	}
	if len(s.beyond) > 0 {
		all.Problems = append(all.Problems, fmt.Sprintf("The limit of %d kubelets is reached, which leaves %s without metrics.", r.cfg.MaxNodes, obs.Count(len(s.beyond), "node")))
	}
	return all
}

// Page returns the debug page.
func (r *Reader) Page() obs.Page {
	return obs.Page{Name: "kubelets", Title: "Kubelets that are read without an agent", Data: func() any { return r.Status() }}
}

func (r *Reader) bytes() (total int) {
	for _, size := range r.sizes() {
		total += size
	}
	return total
}

func (r *Reader) registerMetrics(reg prometheus.Registerer) {
	r.requests = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rollcall_direct_requests_total", Help: "Requests to the kubelets of nodes without an agent, by result: ok, failed.",
	}, []string{"result"})
	r.requests.WithLabelValues("ok")
	r.requests.WithLabelValues("failed")
	reg.MustRegister(r.requests,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rollcall_direct_nodes", Help: "Nodes without an agent whose kubelets the aggregator reads.",
		}, func() float64 { return float64(len(r.current.Load().names)) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rollcall_direct_history_bytes", Help: "Memory that the history of nodes without an agent takes.",
		}, func() float64 { return float64(r.bytes()) }))
}

func (r *Reader) count(err error) {
	result := "ok"
	if err != nil {
		result = "failed"
	}
	r.requests.WithLabelValues(result).Inc()
}
