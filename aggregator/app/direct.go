package app

import (
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/direct"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// standalonePatience is how long a standalone aggregator waits for its first samples. A user is
// waiting too, and there is no other aggregator that already has them.
const standalonePatience = time.Second

// newReader returns the reader of the kubelets of nodes without an agent. If there are none, it
// does nothing.
func (a *Aggregator) newReader(cfg Config, kube Connection, agents direct.Expected, recorder *changelog.Recorder) *direct.Reader {
	env := direct.Env{Resolution: cfg.Resolution, Namespaces: cfg.Namespaces, Agents: agents, Patience: settleTime, NodesChanged: kube.NodesChanged}
	env.Created = func(node string) int64 {
		if _, o, ok := recorder.Current(state.KindNode, "", node); ok {
			return o.Created
		}
		return 0
	}
	if cfg.Standalone {
		env.Patience = standalonePatience
		env.HistoryStart = time.Now().Unix()
	}
	kubelets := kube.Direct
	if kubelets == nil {
		kubelets = &direct.Config{Nodes: func() []string { return nil }}
	}
	return direct.New(*kubelets, env, a.log, a.registry)
}

// agentNodes lists the nodes that should have an agent, and as unsupported only those that are not
// read directly either.
type agentNodes struct {
	debug.Expected
	reader *direct.Reader
}

func (e agentNodes) Unsupported() []coverage.Unsupported { return e.reader.Unsupported() }
