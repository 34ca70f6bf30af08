package kubectl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/pflag"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // the auth-providers of kubectl, such as oidc
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// Ports of an aggregator's pod.
const (
	apiPort   = 8000
	debugPort = 9811
)

// timeout bounds one request. An aggregator responds to any query within two minutes.
const timeout = 130 * time.Second

// A connection holds the flags that select an aggregator and how to reach it.
type connection struct {
	server, debugServer string
	// home is Rollcall's namespace.
	home       string
	kubeconfig clientcmd.ClientConfigLoadingRules
	overrides  clientcmd.ConfigOverrides
	// requestTimeout is the flag --request-timeout, or 0 for the default.
	requestTimeout time.Duration
}

func (c *connection) addFlags(fs *pflag.FlagSet) {
	c.kubeconfig = *clientcmd.NewDefaultClientConfigLoadingRules()
	fs.StringVar(&c.kubeconfig.ExplicitPath, "kubeconfig", "", "path of the kubeconfig file, instead of $KUBECONFIG or ~/.kube/config")
	fs.StringVar(&c.overrides.CurrentContext, "context", "", "the kubeconfig context to use")
	fs.StringVar(&c.overrides.AuthInfo.Impersonate, "as", "", "the user to impersonate")
	fs.StringVarP(&c.overrides.Context.Namespace, "namespace", "n", "", "the pods' namespace, instead of the context's")
	fs.StringVar(&c.overrides.Timeout, "request-timeout", "", "the time to wait for each request, such as 10s, instead of about two minutes")
	fs.StringVar(&c.home, "rollcall-namespace", "rollcall", "the namespace that Rollcall runs in")
	fs.StringVar(&c.server, "server", "", "connect directly to the aggregator at this URL, such as http://127.0.0.1:8000")
	fs.StringVar(&c.debugServer, "debug-server", "", "with --server: the URL of the aggregator's debug pages, for the why command")
}

func (c *connection) validate() error {
	for flag, address := range map[string]*string{"--server": &c.server, "--debug-server": &c.debugServer} {
		if u, err := url.Parse(*address); *address != "" && (err != nil || u.Host == "") {
			return fmt.Errorf("%s %s is not an address like http://127.0.0.1:8000", flag, cli.Redact(*address))
		}
		*address = strings.TrimSuffix(*address, "/")
	}
	if c.debugServer != "" && c.server == "" {
		return errors.New("--debug-server needs --server")
	}
	var err error
	c.requestTimeout, err = clientcmd.ParseTimeout(cmp.Or(c.overrides.Timeout, "0"))
	if err != nil || c.requestTimeout < 0 {
		return fmt.Errorf("--request-timeout %s is not a duration such as 10s", c.overrides.Timeout)
	}
	return nil
}

func (c *connection) config() clientcmd.ClientConfig {
	return clientcmd.NewNonInteractiveDeferredLoadingClientConfig(&c.kubeconfig, &c.overrides)
}

// namespace returns the namespace from --namespace or the kubeconfig's context. With
// --server, it defaults to "default".
func (c *connection) namespace() (string, error) {
	if c.server != "" {
		return cmp.Or(c.overrides.Context.Namespace, "default"), nil
	}
	namespace, _, err := c.config().Namespace()
	return namespace, err
}

// open connects to an aggregator. The caller must call stop to close the connection.
func (c *connection) open(ctx context.Context) (_ *client.Client, stop func(), err error) {
	// Use no HTTP proxy, which cannot reach this machine's loopback ports.
	transport := &http.Transport{}
	opened := &client.Client{HTTP: &http.Client{Transport: transport, Timeout: cmp.Or(c.requestTimeout, timeout)}, API: c.server, Debug: c.debugServer}
	if c.server != "" {
		transport.Proxy = http.ProxyFromEnvironment
		return opened, transport.CloseIdleConnections, nil
	}
	config, err := c.config().ClientConfig()
	if err != nil {
		return nil, nil, fmt.Errorf("no cluster configured: %w; set --kubeconfig and --context as for kubectl, or --server", err)
	}
	kube, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, nil, err
	}
	if !c.mayForward(ctx, kube) {
		through, err := rest.TransportFor(config)
		if err != nil {
			return nil, nil, err
		}
		at := kube.CoreV1().RESTClient().Get().AbsPath(apiv1.ThroughPath).URL()
		opened.HTTP.Transport, opened.API = client.Through(at, through), at.Scheme+"://"+at.Host
		return opened, func() { utilnet.CloseIdleConnectionsFor(through) }, nil
	}
	pod, err := c.aggregator(ctx, kube)
	if err != nil {
		return nil, nil, err
	}
	ports, closePorts, err := forward(ctx, config, kube, pod, apiPort, debugPort)
	if err != nil {
		return nil, nil, fmt.Errorf("connect to the aggregator %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	opened.API = fmt.Sprintf("http://127.0.0.1:%d", ports[0].Local)
	opened.Debug = fmt.Sprintf("http://127.0.0.1:%d", ports[1].Local)
	return opened, func() { transport.CloseIdleConnections(); closePorts() }, nil
}

// nodes returns the names of the cluster's nodes that match a label selector.
func (c *connection) nodes(ctx context.Context, selector string) (names []string, err error) {
	if c.server != "" {
		return nil, errors.New("selecting nodes by label needs the API server, so it does not work with --server")
	}
	config, err := c.config().ClientConfig()
	if err != nil {
		return nil, err
	}
	kube, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	// Version 0 lets the API server use its cache.
	list, err := kube.Resource(corev1.SchemeGroupVersion.WithResource("nodes")).List(ctx, metav1.ListOptions{LabelSelector: selector, ResourceVersion: "0"})
	if err != nil {
		return nil, fmt.Errorf("select nodes by label: %w", err)
	}
	for _, node := range list.Items {
		names = append(names, node.Name)
	}
	return names, nil
}

// mayForward reports whether the user may forward ports of aggregators. Other users go
// through the API server, and see only the data that they may list in metrics.k8s.io.
func (c *connection) mayForward(ctx context.Context, kube kubernetes.Interface) bool {
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
		ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: c.home, Verb: "create", Resource: "pods", Subresource: "portforward"},
	}}
	review, err := kube.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
	return err != nil || review.Status.Allowed // after an error, the attempt reports the cause
}

// aggregator returns a ready aggregator pod.
func (c *connection) aggregator(ctx context.Context, kube kubernetes.Interface) (*corev1.Pod, error) {
	pods, err := kube.CoreV1().Pods(c.home).List(ctx, metav1.ListOptions{
		LabelSelector: "app.kubernetes.io/name=rollcall,app.kubernetes.io/component=aggregator",
	})
	if err != nil {
		return nil, fmt.Errorf("look for aggregators in the namespace %s: %w", c.home, err)
	}
	for i := range pods.Items {
		pod := &pods.Items[i]
		for _, condition := range pod.Status.Conditions {
			if condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue && pod.DeletionTimestamp == nil {
				return pod, nil
			}
		}
	}
	if len(pods.Items) == 0 {
		return nil, fmt.Errorf("there is no aggregator in the namespace %s: install Rollcall, or set --rollcall-namespace", c.home)
	}
	return nil, fmt.Errorf("none of the %d aggregators in the namespace %s is ready: see kubectl -n %[2]s describe pods -l app.kubernetes.io/component=aggregator", len(pods.Items), c.home)
}

// forward forwards free local ports to an aggregator's ports, until stop is called.
func forward(ctx context.Context, config *rest.Config, kube kubernetes.Interface, pod *corev1.Pod, remote ...int32) (_ []portforward.ForwardedPort, stop func(), err error) {
	address := kube.CoreV1().RESTClient().Post().Resource("pods").Namespace(pod.Namespace).Name(pod.Name).SubResource("portforward").URL()
	roundTripper, upgrader, err := spdy.RoundTripperFor(config)
	if err != nil {
		return nil, nil, err
	}
	// Prefer WebSockets, which pass through proxies. Fall back to SPDY if the API server
	// does not support them for port forwarding.
	dialer := spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: roundTripper}, http.MethodPost, address)
	tunnel, err := portforward.NewSPDYOverWebsocketDialerForStreaming(address, config)
	if err != nil {
		return nil, nil, err
	}
	either := portforward.NewFallbackDialerForStreaming(tunnel, dialer, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	})

	stopped, ready, done := make(chan struct{}), make(chan struct{}), make(chan struct{})
	var ports []string
	for _, port := range remote {
		ports = append(ports, fmt.Sprintf("0:%d", port))
	}
	forwarder, err := portforward.NewOnAddressesForStreaming(either, []string{"127.0.0.1"}, ports, stopped, ready, io.Discard, io.Discard)
	if err != nil {
		return nil, nil, err
	}
	var failed error // once done is closed
	go func() {
		defer close(done)
		failed = forwarder.ForwardPorts()
	}()
	stop = func() { close(stopped); <-done }
	select {
	case <-done:
		return nil, nil, failed
	case <-ctx.Done():
		stop()
		return nil, nil, ctx.Err()
	case <-ready:
	}
	local, err := forwarder.GetPorts()
	if err != nil {
		stop()
		return nil, nil, err
	}
	return local, stop, nil
}
