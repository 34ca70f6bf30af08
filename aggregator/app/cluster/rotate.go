package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/api/debug"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/authority"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// surveyTimeout limits a survey of all members. If 5000 do not respond, 64 at a time for 5 s each
// take 400 s.
const surveyTimeout = 8 * time.Minute

const aboutRotation = `
Replaces the gossip key while the fleet runs. Run it in an aggregator's pod.

The rotation has three steps: all members accept the new key, all use it, and all
remove the old one. A step starts only after every expected node and every
aggregator has completed the previous one, so no member is cut off. The command
prints its progress. If it is interrupted or times out, run it again to resume.
Use --without to skip a node that is permanently down.

  kubectl -n rollcall exec deploy/rollcall-aggregator -- /rollcall-aggregator rotate-gossip-key`

// rotation holds the settings of the subcommand.
type rotation struct {
	namespace, debug string
	patience         time.Duration
	without          []string
}

// AddFlags implements [cli.Config].
func (r *rotation) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&r.namespace, "namespace", cli.Env("POD_NAMESPACE"), "namespace of the Secret "+authority.GossipSecret+"; from POD_NAMESPACE")
	fs.StringVar(&r.debug, "debug-listen", "127.0.0.1:9811", "debug address of the aggregator in this pod")
	timetext.DurationVar(fs, &r.patience, "step-timeout", 10*time.Minute, "timeout of one step; a Secret takes a minute or two to reach all pods")
	fs.StringSliceVar(&r.without, "without", nil, "nodes and aggregators not to wait for, because they are broken or compromised")
}

// Validate implements [cli.Config].
func (r *rotation) Validate() error {
	if r.namespace == "" {
		return errors.New("--namespace is required; in Kubernetes set POD_NAMESPACE")
	}
	if r.patience <= 0 {
		return fmt.Errorf("--step-timeout %v is not positive", r.patience)
	}
	return obs.RequireLoopback("--debug-listen", r.debug)
}

// RotateGossipKey returns the subcommand that replaces the gossip key.
func RotateGossipKey(version string) cli.Command {
	r := &rotation{}
	return cli.Command{
		Name: "rotate-gossip-key", About: aboutRotation, LogLevel: "warn", Config: r,
		Run: func(ctx context.Context, log *slog.Logger) error {
			kube, err := newClient("", version)
			if err != nil {
				return err
			}
			job := authority.Rotation{
				Secrets: kube.CoreV1().Secrets(r.namespace), Survey: r.survey,
				Patience: r.patience, Without: r.without, Progress: os.Stdout,
			}
			return job.Run(ctx, log)
		},
	}
}

// survey fetches the keys of all members through the aggregator in this pod.
func (r *rotation) survey(ctx context.Context) ([]roster.MemberKeys, error) {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.debug+debug.SurveyPath, nil)
	if err != nil {
		return nil, err
	}
	resp, err := new(http.Client).Do(req) // bounded by ctx
	if err != nil {
		return nil, fmt.Errorf("query the aggregator in this pod: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("query the aggregator in this pod: %s", resp.Status)
	}
	var members []roster.MemberKeys
	if err := json.NewDecoder(resp.Body).Decode(&members); err != nil {
		return nil, fmt.Errorf("query the aggregator in this pod: %w", err)
	}
	return members, nil
}
