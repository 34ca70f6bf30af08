package cluster

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	apiregistration "k8s.io/kube-aggregator/pkg/client/clientset_generated/clientset/typed/apiregistration/v1"
)

// A client is a client of the API server.
type client struct {
	kubernetes.Interface
	services *apiregistration.ApiregistrationV1Client
	custom   *dynamic.DynamicClient
	// ca is the CA of the API server's certificate, in PEM, or empty.
	ca string

	clock clock
}

// A clock measures how far the local clock is ahead of the API server's, from the Date header of
// its responses. The error is up to a second, plus the latency of the response.
type clock struct {
	http.RoundTripper
	ahead atomic.Int64 // nanoseconds
}

// RoundTrip implements [http.RoundTripper].
func (c *clock) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := c.RoundTripper.RoundTrip(req)
	if err == nil {
		if at, dateErr := http.ParseTime(resp.Header.Get("Date")); dateErr == nil {
			c.ahead.Store(int64(time.Since(at)))
		}
	}
	return resp, err
}

// skew returns 0 until the first response.
func (c *clock) skew() time.Duration { return time.Duration(c.ahead.Load()) }

// newClient returns a client that connects on first use. If kubeconfig is empty, it uses the
// pod's service account.
func newClient(kubeconfig, version string) (*client, error) {
	cfg, err := configured(kubeconfig)
	if err != nil {
		return nil, err
	}
	cfg.UserAgent = "rollcall-aggregator/" + version
	cfg.ContentType = runtime.ContentTypeProtobuf
	cfg.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	// Enrolment and port 8443 limit their own reviews. The default, 5 requests a second,
	// would hold up agents that enrol.
	cfg.QPS = -1
	if cfg.Proxy == nil { // HTTPS_PROXY is for receivers and stores. A kubeconfig can name a proxy-url.
		cfg.Proxy = http.ProxyURL(nil)
	}
	cfg.WarningHandler = rest.NoWarnings{}
	files := rest.CopyConfig(cfg) // The client itself must keep reloading the files.
	if err := rest.LoadTLSFiles(files); err != nil {
		return nil, err
	}
	c := &client{ca: string(files.CAData)}
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper {
		c.clock.RoundTripper = next
		return &c.clock
	})
	shared, err := rest.HTTPClientFor(cfg)
	if err != nil {
		return nil, err
	}
	if c.Interface, err = kubernetes.NewForConfigAndClient(cfg, shared); err != nil {
		return nil, err
	}
	if c.custom, err = dynamic.NewForConfigAndClient(cfg, shared); err != nil {
		return nil, err
	}
	c.services, err = apiregistration.NewForConfigAndClient(cfg, shared)
	return c, err
}

func configured(kubeconfig string) (*rest.Config, error) {
	if kubeconfig != "" {
		cfg, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
		if err != nil {
			return nil, fmt.Errorf("--kubeconfig: %w", err)
		}
		return cfg, nil
	}
	cfg, err := rest.InClusterConfig()
	if err != nil {
		return nil, fmt.Errorf("%w; --authority and --expected-nodes=kubernetes work in a pod with a service account token, or with --kubeconfig", err)
	}
	return cfg, nil
}
