package secure

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/apis/apiserver"
	"k8s.io/apiserver/pkg/authentication/authenticatorfactory"
	"k8s.io/apiserver/pkg/authentication/request/headerrequest"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/responsewriter"
	"k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/dynamiccertificates"
	"k8s.io/client-go/kubernetes"
	authenticationclient "k8s.io/client-go/kubernetes/typed/authentication/v1"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// This ConfigMap holds the cluster's client CA, and the CA and headers with which the API server
// forwards requests.
const trustNamespace, trustConfigMap = "kube-system", "extension-apiserver-authentication"

// A frontProxy watches the CA and the headers with which the API server forwards requests.
type frontProxy struct {
	*dynamiccertificates.ConfigMapCAController
	headers *headerrequest.RequestHeaderAuthRequestController
}

// RunOnce implements [dynamiccertificates.ControllerRunner].
func (p *frontProxy) RunOnce(ctx context.Context) error {
	return errors.Join(p.ConfigMapCAController.RunOnce(ctx), p.headers.RunOnce(ctx))
}

// Run implements [dynamiccertificates.ControllerRunner]. It blocks.
func (p *frontProxy) Run(ctx context.Context, workers int) {
	go p.headers.Run(ctx, workers)
	p.ConfigMapCAController.Run(ctx, workers)
}

// trust configures delegated authentication and authorization. The server accepts the user in the
// headers of a forwarded request, verifies client certificates with the cluster's CA, and sends
// token and access reviews. trust fails if it cannot read the ConfigMap, because every forwarded
// request would then be anonymous.
func trust(ctx context.Context, cfg *server.Config, client kubernetes.Interface) error {
	// Check access first, because the controllers below leak resources if they never run.
	if _, err := client.CoreV1().ConfigMaps(trustNamespace).Get(ctx, trustConfigMap, metav1.GetOptions{}); err != nil {
		return fmt.Errorf("ConfigMap %s/%s: %w", trustNamespace, trustConfigMap, err)
	}
	clients, err := dynamiccertificates.NewDynamicCAFromConfigMapController("client-ca", trustNamespace, trustConfigMap, "client-ca-file", client)
	if err != nil {
		return err
	}
	ca, err := dynamiccertificates.NewDynamicCAFromConfigMapController("front-proxy-ca", trustNamespace, trustConfigMap, "requestheader-client-ca-file", client)
	if err != nil {
		return err
	}
	proxy := &frontProxy{ca, headerrequest.NewRequestHeaderAuthRequestController(trustConfigMap, trustNamespace, client,
		"requestheader-username-headers", "requestheader-uid-headers", "requestheader-group-headers",
		"requestheader-extra-headers-prefix", "requestheader-allowed-names")}
	if err := proxy.RunOnce(ctx); err != nil {
		return fmt.Errorf("ConfigMap %s/%s: %w", trustNamespace, trustConfigMap, err)
	}
	headers := &authenticatorfactory.RequestHeaderConfig{
		CAContentProvider:   proxy,
		UsernameHeaders:     headerrequest.StringSliceProviderFunc(proxy.headers.UsernameHeaders),
		UIDHeaders:          headerrequest.StringSliceProviderFunc(proxy.headers.UIDHeaders),
		GroupHeaders:        headerrequest.StringSliceProviderFunc(proxy.headers.GroupHeaders),
		ExtraHeaderPrefixes: headerrequest.StringSliceProviderFunc(proxy.headers.ExtraHeaderPrefixes),
		AllowedClientNames:  headerrequest.StringSliceProviderFunc(proxy.headers.AllowedClientNames),
	}
	if err := cfg.Authentication.ApplyClientCert(clients, cfg.SecureServing); err != nil {
		return err
	}
	if err := cfg.Authentication.ApplyClientCert(proxy, cfg.SecureServing); err != nil {
		return err
	}
	delegated := tokenReviews(client)
	delegated.Anonymous = &apiserver.AnonymousAuthConfig{Enabled: true} // anonymous requests are authorized like any other
	delegated.ClientCertificateCAContentProvider, delegated.RequestHeaderConfig = clients, headers
	authenticator, security, err := delegated.New()
	if err != nil {
		return err
	}
	cfg.Authentication.Authenticator, cfg.Authentication.RequestHeaderConfig = authenticator, headers
	if cfg.OpenAPIConfig != nil {
		cfg.OpenAPIConfig.SecurityDefinitions = security
	}
	chain := cfg.BuildHandlerChainFunc
	cfg.BuildHandlerChainFunc = func(h http.Handler, c *server.Config) http.Handler {
		return semantic(awaitCAs(chain(h, c), clients, proxy))
	}
	reviewed, err := rights(client, apiRate)
	cfg.Authorization.Authorizer = everywhere{reviewed}
	return err
}

// tokenReviews configures the authentication of tokens. k8s.io/apiserver shares the reviews
// of one token that are in flight.
func tokenReviews(client kubernetes.Interface) authenticatorfactory.DelegatingAuthenticatorConfig {
	return authenticatorfactory.DelegatingAuthenticatorConfig{
		TokenAccessReviewClient:  authenticationclient.New(throttle(client.AuthenticationV1().RESTClient())),
		TokenAccessReviewTimeout: reviewTimeout,
		WebhookRetryBackoff:      reviewBackoff(),
		CacheTTL:                 reviewTTL,
	}
}

// semantic applies [obs.Semantics] to h.
func semantic(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, r := obs.Semantics(w, r)
		// The handlers of k8s.io/apiserver look for more interfaces.
		h.ServeHTTP(responsewriter.WrapForHTTP1Or2(answer), r)
	})
}

// caTimeout is how long after the start a request waits for the CAs. They load about 100 ms after
// the server starts to accept, and an earlier request would be anonymous. A CA may never load if
// the API server forwards no requests.
const caTimeout = 2 * time.Second

// awaitCAs delays requests until all CAs have loaded, for at most caTimeout.
func awaitCAs(h http.Handler, all ...dynamiccertificates.CAContentProvider) http.Handler {
	until := time.Now().Add(caTimeout)
	loaded := func(context.Context) (bool, error) {
		return time.Now().After(until) || !slices.ContainsFunc(all, func(v dynamiccertificates.CAContentProvider) bool {
			_, ok := v.VerifyOptions()
			return !ok
		}), nil
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if time.Now().Before(until) && wait.PollUntilContextCancel(r.Context(), 5*time.Millisecond, true, loaded) != nil {
			return
		}
		h.ServeHTTP(w, r)
	})
}

// everywhere reviews a list in all namespaces before it reviews a list in one. One review then
// covers all HorizontalPodAutoscalers, although each has its own selector.
type everywhere struct{ authorizer.Authorizer }

// Authorize implements [authorizer.Authorizer].
func (e everywhere) Authorize(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	if a.GetVerb() == "list" && a.GetNamespace() != "" {
		decision, reason, err := e.Authorizer.Authorize(ctx, authorizer.AttributesRecord{
			User: a.GetUser(), Verb: a.GetVerb(), APIGroup: a.GetAPIGroup(), APIVersion: a.GetAPIVersion(), Resource: a.GetResource(), ResourceRequest: true,
		})
		if decision == authorizer.DecisionAllow || err != nil {
			return decision, reason, err
		}
	}
	return e.Authorizer.Authorize(ctx, a)
}
