package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"
	"k8s.io/client-go/util/connrotation"
)

// The manifests have these names for the authenticated port of an aggregator's pod, for its Service, and for the
// ConfigMap with its CA.
const (
	authenticatedPortName = "metrics-api"
	authenticatedService  = "rollcall-metrics-api"
	trustConfigMap        = "rollcall-trust"
)

// openAuthenticated connects to an aggregator's authenticated port by port forwarding. The API server's proxy
// would remove the user's credentials. The caller must call stop to close the connection.
func (c *connection) openAuthenticated(ctx context.Context, config *rest.Config, kube kubernetes.Interface) (_ rest.Interface, stop func(), err error) {
	pod, err := c.aggregator(ctx, kube)
	if err != nil {
		return nil, nil, err
	}
	port := authenticatedPort(pod)
	if port == 0 {
		return nil, nil, fmt.Errorf("the aggregator %s/%s serves no metrics for autoscalers; to serve them beside another provider, "+
			"set the chart's values customMetrics.enabled=true,customMetrics.apiService.create=false, or the same in externalMetrics", pod.Namespace, pod.Name)
	}
	dialer := connrotation.NewDialer(new(net.Dialer).DialContext)
	verified, err := c.authenticatedTransport(ctx, config, kube, dialer)
	if err != nil {
		return nil, nil, err
	}
	ports, closePorts, err := forward(ctx, config, kube, pod, port)
	if err != nil {
		return nil, nil, fmt.Errorf("connect to the aggregator %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	local := &rest.Config{Host: fmt.Sprintf("https://127.0.0.1:%d", ports[0].Local), QPS: config.QPS}
	aggregator, err := kubernetes.NewForConfigAndClient(local, &http.Client{Transport: verified, Timeout: cmp.Or(c.requestTimeout, timeout)})
	if err != nil {
		closePorts()
		return nil, nil, err
	}
	stop = func() {
		// This closes the sockets without a TLS alert. The forwarder would log an error if it stopped while it copied one.
		dialer.CloseAll()
		closePorts()
	}
	return aggregator.CoreV1().RESTClient(), stop, nil
}

// authenticatedTransport returns a transport that sends the user's credentials, but only to a server with
// the aggregators' certificate.
func (c *connection) authenticatedTransport(ctx context.Context, config *rest.Config, kube kubernetes.Interface, dialer *connrotation.Dialer) (http.RoundTripper, error) {
	trust, err := kube.CoreV1().ConfigMaps(c.home).Get(ctx, trustConfigMap, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("read the aggregators' CA: %w", err)
	}
	ca := trust.Data["ca.crt"]
	if ca == "" { // The transport would trust the system's CAs.
		return nil, fmt.Errorf("the ConfigMap %s/%s has no ca.crt; aggregators write it if they have the flag --authority", c.home, trustConfigMap)
	}
	// Deriving it from the unchanged config gives a credential plugin the cluster's real address.
	cfg, err := config.TransportConfig()
	if err != nil {
		return nil, err
	}
	cfg.TLS.CAData = []byte(ca)
	cfg.TLS.CAFile = ""
	cfg.TLS.Insecure = false
	cfg.TLS.ServerName = authenticatedService + "." + c.home + ".svc"
	cfg.DialHolder = &transport.DialHolder{Dial: dialer.DialContext}
	cfg.Proxy = func(*http.Request) (*url.URL, error) { return nil, nil } // A proxy cannot reach this machine's loopback ports.
	return transport.New(cfg)
}

// authenticatedPort returns the number of an aggregator's authenticated port, or 0 if it has none.
func authenticatedPort(pod *corev1.Pod) int32 {
	for _, container := range pod.Spec.Containers {
		for _, port := range container.Ports {
			if port.Name == authenticatedPortName {
				return port.ContainerPort
			}
		}
	}
	return 0
}
