package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/direct"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/nodes"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

// defaultMaxSummary limits a kubelet's response, in bytes. It holds about 600 pods. It is below an
// agent's limit, because an aggregator reads many responses at once.
const defaultMaxSummary = 4 << 20

// addressTypes returns all types of a Node's addresses, in the default order of preference.
func addressTypes() []string {
	return []string{"InternalIP", "ExternalIP", "InternalDNS", "ExternalDNS", "Hostname"}
}

// agentlessFlags configure how the aggregator reads the kubelets of nodes that cannot run the agent.
type agentlessFlags struct {
	on           bool
	maxNodes     int
	retention    time.Duration
	addressTypes []string
	account      string         // its tokens are sent to kubelets
	kubelet      kubelet.Config // without node, address and port
}

func (f *agentlessFlags) addFlags(fs *pflag.FlagSet) {
	fs.BoolVar(&f.on, "agentless", false, "read the kubelets of nodes that cannot run the agent, such as Windows nodes; needs --expected-nodes=kubernetes")
	fs.IntVar(&f.maxNodes, "agentless-max-nodes", direct.DefaultMaxNodes, "most nodes that --agentless reads; further ones are reported as unsupported")
	timetext.DurationVar(fs, &f.retention, "agentless-retention", direct.DefaultRetention, "retention of the samples of --agentless, which are kept in memory")
	fs.StringSliceVar(&f.addressTypes, "kubelet-preferred-address-types", addressTypes(), "types of a Node's addresses at which --agentless reads its kubelet, in order of preference")
	fs.StringVar(&f.account, "kubelet-service-account", "rollcall-kubelet-reader", "service account in --own-namespace whose tokens are requested and sent to kubelets; none if empty; the aggregator's own token is never sent")
	fs.StringVar(&f.kubelet.TokenFile, "kubelet-token-file", "", "bearer token for kubelets, in place of --kubelet-service-account")
	fs.StringVar(&f.kubelet.CAFile, "kubelet-certificate-authority", "", "CA of the kubelets' certificates, PEM; the cluster's if empty")
	fs.BoolVar(&f.kubelet.InsecureTLS, "kubelet-insecure-tls", false, "do not verify the kubelets' certificates; any server at a Node's address then receives the token")
	fs.StringVar(&f.kubelet.ClientCert, "kubelet-client-certificate", "", "client certificate for kubelets, PEM")
	fs.StringVar(&f.kubelet.ClientKey, "kubelet-client-key", "", "key of the client certificate, PEM")
	timetext.DurationVar(fs, &f.kubelet.Timeout, "kubelet-request-timeout", 10*time.Second, "timeout of a request to a kubelet; never longer than a slot")
	f.kubelet.MaxBody = defaultMaxSummary
	fs.Var((*cli.Bytes)(&f.kubelet.MaxBody), "kubelet-max-body", "size limit of a kubelet response, which is held in memory")
}

func (f *agentlessFlags) validate() error {
	if !f.on {
		return nil
	}
	errs := []error{f.kubelet.ValidateShared()}
	if f.maxNodes < 1 {
		errs = append(errs, fmt.Errorf("--agentless-max-nodes must be positive, not %d", f.maxNodes))
	}
	if f.retention < time.Minute {
		errs = append(errs, fmt.Errorf("--agentless-retention must be at least 1m, not %v", f.retention))
	}
	unknown := func(t string) bool { return !slices.Contains(addressTypes(), t) }
	if len(f.addressTypes) == 0 || slices.ContainsFunc(f.addressTypes, unknown) {
		errs = append(errs, fmt.Errorf("--kubelet-preferred-address-types must list some of %v, not %q", addressTypes(), f.addressTypes))
	}
	return errors.Join(errs...)
}

// preferredTypes returns nil if no kubelet is read, so that no addresses are stored.
func (f *agentlessFlags) preferredTypes() (types []corev1.NodeAddressType) {
	if f.on {
		for _, t := range f.addressTypes {
			types = append(types, corev1.NodeAddressType(t))
		}
	}
	return types
}

// agentlessNodes lists the nodes that cannot run the agent. [nodes.Store] implements it.
type agentlessNodes interface {
	Agentless() []string
	Endpoint(node string) (nodes.Endpoint, error)
}

// config returns the configuration that reads the kubelets of these nodes.
func (f *agentlessFlags) config(of agentlessNodes, accounts tokenCreator) *direct.Config {
	var token kubelet.TokenSource
	if f.account != "" {
		token = newAccountToken(accounts, f.account, "agentless.enabled", tokenLifetime).get
	}
	return &direct.Config{
		Nodes: of.Agentless, Retention: f.retention, MaxNodes: f.maxNodes,
		Kubelet: func(node string) (direct.Kubelet, error) {
			k := &nodeKubelet{nodes: of, cfg: f.kubelet, token: token}
			k.cfg.Node = node
			if err := k.locate(); err != nil {
				return nil, err
			}
			return k, nil
		},
	}
}

// A nodeKubelet is the client of the kubelet at a Node's current endpoint. It is not safe for
// concurrent use.
type nodeKubelet struct {
	*kubelet.Client

	nodes agentlessNodes
	cfg   kubelet.Config
	token kubelet.TokenSource
	at    nodes.Endpoint // of Client
}

// Fetch implements [direct.Kubelet].
func (k *nodeKubelet) Fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error) {
	if err := k.locate(); err != nil {
		return kubelet.Response{Form: form, At: time.Now()}, &kubelet.Error{Kind: kubelet.Unreachable, Err: err}
	}
	return k.Client.Fetch(ctx, form)
}

// locate replaces the client if the endpoint has changed. The old address may now be another node's.
func (k *nodeKubelet) locate() error {
	at, err := k.nodes.Endpoint(k.cfg.Node)
	if err != nil || at == k.at {
		return err
	}
	cfg := k.cfg
	cfg.Address, cfg.Port = at.Address, at.Port
	client, err := kubelet.NewRemote(cfg, k.token)
	if err != nil {
		return err
	}
	if k.Client != nil {
		k.Close()
	}
	k.Client, k.at = client, at
	return nil
}
