package secure

import (
	"context"
	"net/http"

	"k8s.io/apiserver/pkg/apis/apiserver"
	"k8s.io/apiserver/pkg/authentication/authenticatorfactory"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/responsewriter"
	"k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/kubernetes"
	authenticationclient "k8s.io/client-go/kubernetes/typed/authentication/v1"
	custom "k8s.io/metrics/pkg/apis/custom_metrics"
	external "k8s.io/metrics/pkg/apis/external_metrics"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// trust configures delegated authentication and authorization. The server accepts the user in the
// headers of a forwarded request, verifies client certificates with the cluster's CA, and sends
// token and access reviews.
func trust(cfg *server.Config, t *trusted, client kubernetes.Interface) error {
	headers := t.requestHeaders()
	delegated := tokenReviews(client)
	delegated.Anonymous = &apiserver.AnonymousAuthConfig{Enabled: true} // anonymous requests are authorized like any other
	delegated.ClientCertificateCAContentProvider, delegated.RequestHeaderConfig = &t.clients, headers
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
		return semantic(chain(h, c))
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

// everywhere reviews a list or a custom metric in all namespaces before it reviews it in one. One review then
// covers all HorizontalPodAutoscalers, although each has its own selector or metric.
type everywhere struct{ authorizer.Authorizer }

// Authorize implements [authorizer.Authorizer].
func (e everywhere) Authorize(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	isCustom := a.GetAPIGroup() == custom.GroupName
	isExternal := a.GetAPIGroup() == external.GroupName
	if (a.GetVerb() == "list" || isCustom) && a.GetNamespace() != "" {
		wider := authorizer.AttributesRecord{
			User: a.GetUser(), Verb: a.GetVerb(), APIGroup: a.GetAPIGroup(), APIVersion: a.GetAPIVersion(), Resource: a.GetResource(), ResourceRequest: true,
		}
		if isCustom || isExternal { // Each custom metric is a subresource, and each external metric a resource.
			wider.Resource = "*"
		}
		decision, reason, err := e.Authorizer.Authorize(ctx, wider)
		if decision == authorizer.DecisionAllow || err != nil {
			return decision, reason, err
		}
	}
	return e.Authorizer.Authorize(ctx, a)
}
