package secure

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/filters"
	"k8s.io/apiserver/pkg/endpoints/filters/impersonation"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/kubernetes"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// historyWrite, plus [HistoryConfig.Timeout], limits the time to compute and write a response. Its encoded chunks
// stay in memory until then.
const historyWrite = query.LongTimeout + time.Minute

// A HistoryConfig holds the routes of a [History], and the inputs of its access reviews.
type HistoryConfig struct {
	// Routes require authentication. Each request's context has a [query.Caller], which may see the
	// objects that it may list in metrics.k8s.io.
	Routes *http.ServeMux
	// Public routes need no authentication.
	Public *http.ServeMux
	// Namespaces returns all namespaces that may have history.
	Namespaces func(context.Context) Namespaces
	// Bindings select the namespaces to review in a large cluster. If nil, all are reviewed.
	Bindings Bindings
	// OnlyAtLists refuses the Routes at the discovery path, which the API server does not
	// authorize or audit as a resource.
	OnlyAtLists bool
	// Timeout is the default timeout of the Routes' queries.
	Timeout time.Duration
	// Log gets the panics of access reviews. It may be nil.
	Log *slog.Logger
}

// A History serves Rollcall's own routes on a [Server].
type History struct {
	cfg     HistoryConfig
	callers *prometheus.CounterVec
}

// NewHistory returns a History. Its metrics are registered with reg.
func NewHistory(cfg HistoryConfig, reg prometheus.Registerer) *History {
	h := &History{cfg, prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rollcall_history_callers_total",
		Help: "Requests for history at the authenticated port, by the result of authentication: known, refused, or unavailable if the API server does not respond.",
	}, []string{"result"})}
	reg.MustRegister(h.callers)
	return h
}

// addTo mounts the routes on a server, in front of its API.
func (h *History) addTo(cfg *server.Config, client kubernetes.Interface) error {
	if h == nil {
		return nil
	}
	reviews, err := rights(client, historyRate)
	if err != nil {
		return err
	}
	chain := cfg.BuildHandlerChainFunc
	cfg.BuildHandlerChainFunc = func(api http.Handler, c *server.Config) http.Handler {
		api = chain(api, c)
		routes := h.chain(c, reviews)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch history, err := unwrap(w, r); {
			case err != nil:
				apiv1.Refuse(w, err)
			case history == nil:
				h.route(w, r, routes, api)
			case restrictionOf(history.Context()) == nil && h.cfg.OnlyAtLists:
				h.route(w, history, http.HandlerFunc(refuseDiscovery), http.NotFoundHandler())
			default:
				h.route(w, history, routes, http.NotFoundHandler())
			}
		})
	}
	return nil
}

// route passes a request to private if it is for one of the routes, serves it if it is for a
// public one, and otherwise passes it to other.
func (h *History) route(w http.ResponseWriter, r *http.Request, private, other http.Handler) {
	if _, pattern := h.cfg.Routes.Handler(r); pattern != "" {
		private.ServeHTTP(w, r)
	} else if _, pattern := h.cfg.Public.Handler(r); pattern != "" {
		h.cfg.Public.ServeHTTP(w, r)
	} else {
		other.ServeHTTP(w, r)
	}
}

func refuseDiscovery(w http.ResponseWriter, _ *http.Request) {
	apiv1.Refuse(w, query.Errorf(query.Forbidden, "this cluster serves history only at the lists of metrics.k8s.io, such as %s/namespaces/NAMESPACE/pods?%s=...: name a namespace whose pods you may list",
		apiv1.ThroughPath, apiv1.ThroughParameter))
}

// chain puts the routes behind the authentication, impersonation and audit filters of
// k8s.io/apiserver. Authorization happens later, once the route has parsed the request.
func (h *History) chain(c *server.Config, reviews authorizer.Authorizer) http.Handler {
	var chain http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		deadline := http.NewResponseController(w)
		_ = deadline.SetWriteDeadline(time.Now().Add(h.cfg.Timeout + historyWrite)) // a test checks that it can be set
		defer func() { _ = deadline.SetWriteDeadline(time.Time{}) }()
		ctx := r.Context()
		if u, ok := request.UserFrom(ctx); ok {
			ctx = query.WithCaller(ctx, query.NewCallerWithin(rightsOf{u, reviews, h.cfg.Namespaces, h.cfg.Bindings, h.cfg.Log}, restrictionOf(ctx)))
		}
		h.cfg.Routes.ServeHTTP(w, r.WithContext(ctx))
	})
	chain = impersonation.WithImpersonation(chain, c.Authorization.Authorizer, c.Serializer)
	if c.AuditBackend == nil {
		return h.authenticate(chain, c.Authentication.Authenticator) // the other filters are for audits
	}
	chain = filters.WithAudit(chain, c.AuditBackend, c.AuditPolicyRuleEvaluator, nil)
	chain = h.authenticate(chain, c.Authentication.Authenticator)
	chain = filters.WithRequestInfo(chain, noResource{})
	chain = filters.WithRequestReceivedTimestamp(chain)
	return filters.WithAuditInit(chain)
}

// noResource classifies every request as a non-resource request. By default, /api/v1/pod would
// count as a resource of the core API group.
type noResource struct{}

func (noResource) NewRequestInfo(r *http.Request) (*request.RequestInfo, error) {
	return &request.RequestInfo{Path: r.URL.Path, Verb: strings.ToLower(r.Method)}, nil
}

// authenticate adds the user to a request's context. It refuses anonymous requests.
func (h *History) authenticate(next http.Handler, by authenticator.Request) http.Handler {
	refuse := func(w http.ResponseWriter, result string, code query.Code, why string) {
		h.callers.WithLabelValues(result).Inc()
		apiv1.Refuse(w, query.Errorf(code, "%s", why))
	}
	known := h.callers.WithLabelValues("known")
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, ok, err := by.AuthenticateRequest(r)
		switch {
		case reviewFailed(err):
			refuse(w, "unavailable", query.Unavailable, "the API server cannot review the token now; try again")
		case err != nil || !ok || caller.User.GetName() == user.Anonymous:
			w.Header().Set("WWW-Authenticate", "Bearer")
			refuse(w, "refused", apiv1.Unauthorized, "authentication required: send a token of this cluster, such as one from kubectl create token, in the header Authorization: Bearer TOKEN")
		default:
			known.Inc()
			r.Header.Del("Authorization")
			next.ServeHTTP(w, r.WithContext(request.WithUser(r.Context(), caller.User)))
		}
	})
}

// reviewFailed reports whether a token could not be reviewed. Such a token may still be valid.
func reviewFailed(err error) bool {
	if several, ok := errors.AsType[utilerrors.Aggregate](err); ok {
		return slices.ContainsFunc(several.Errors(), reviewFailed)
	}
	_, refused := errors.AsType[*apierrors.StatusError](err)
	_, unreachable := errors.AsType[net.Error](err)
	return refused || unreachable || errors.Is(err, errThrottled)
}
