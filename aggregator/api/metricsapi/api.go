package metricsapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	openapinamer "k8s.io/apiserver/pkg/endpoints/openapi"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/server"
	"k8s.io/metrics/pkg/apis/metrics"
	"k8s.io/metrics/pkg/apis/metrics/install"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"
)

// Storage returns the resources "nodes" and "pods", which support get and list. It registers
// metrics with reg, so call it once per registry.
func Storage(fleet *Fleet, reg prometheus.Registerer) map[string]rest.Storage {
	age := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "rollcall_resource_age_seconds",
		Help: "Age of values when metrics.k8s.io served them, measured from their timestamp.",
		// The buckets suit slots of 15 s and kubelets that measure every 10 to 30 s.
		Buckets: []float64{5, 10, 15, 20, 25, 30, 35, 40, 45, 50, 60, 75, 90, 120, 180},
	})
	reg.MustRegister(age)
	return map[string]rest.Storage{
		"nodes": nodeStorage{readOnly{kind: "NodeMetrics", object: &v1beta1.NodeMetrics{}, list: &v1beta1.NodeMetricsList{}}, fleet, age},
		"pods":  podStorage{readOnly{kind: "PodMetrics", object: &v1beta1.PodMetrics{}, list: &v1beta1.PodMetricsList{}, namespaced: true}, fleet, age, newRooms(), newFormats()},
	}
}

// An API is the group metrics.k8s.io, ready to be mounted on a Kubernetes API server.
type API struct {
	// Storage is the result of [Storage].
	Storage map[string]rest.Storage
	// Version is the program's version, for the OpenAPI documents.
	Version string
}

// Configure adds the group's codecs and OpenAPI documents to cfg, and returns the group.
func (a API) Configure(cfg *server.Config) *server.APIGroupInfo {
	scheme := newScheme()
	codecs := serializer.NewCodecFactory(scheme)
	cfg.Serializer = codecs
	describe(cfg, scheme, a.Version)
	group := server.NewDefaultAPIGroupInfo(metrics.GroupName, scheme, metav1.ParameterCodec, codecs)
	for _, v := range versions {
		group.VersionedResourcesStorageMap[v.Version] = a.Storage
	}
	return &group
}

// newScheme returns the types of the API.
func newScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	install.Install(scheme)
	utilruntime.Must(addV1(scheme))
	metav1.AddToGroupVersion(scheme, schema.GroupVersion{Version: "v1"})
	for _, v := range versions {
		utilruntime.Must(scheme.AddFieldLabelConversionFunc(v.WithKind("NodeMetrics"), selectable("metadata.name")))
		utilruntime.Must(scheme.AddFieldLabelConversionFunc(v.WithKind("PodMetrics"), selectable("metadata.name", "metadata.namespace", "spec.nodeName")))
	}
	return scheme
}

// selectable accepts field selectors on these fields only.
func selectable(fields ...string) runtime.FieldLabelConversionFunc {
	return func(label, value string) (string, string, error) {
		if !slices.Contains(fields, label) {
			return "", "", fmt.Errorf("field selector: %q is none of %s", label, strings.Join(fields, ", "))
		}
		return label, value, nil
	}
}

// describe adds the OpenAPI documents to cfg.
func describe(cfg *server.Config, scheme *runtime.Scheme, version string) {
	namer := openapinamer.NewDefinitionNamer(scheme)
	cfg.OpenAPIConfig = server.DefaultOpenAPIConfig(definitions, namer)
	cfg.OpenAPIV3Config = server.DefaultOpenAPIV3Config(definitions, namer)
	cfg.OpenAPIConfig.Info.Title, cfg.OpenAPIConfig.Info.Version = "Rollcall", version
	cfg.OpenAPIV3Config.Info = cfg.OpenAPIConfig.Info
	chain := cfg.BuildHandlerChainFunc
	cfg.BuildHandlerChainFunc = func(h http.Handler, c *server.Config) http.Handler {
		return withoutHash(chain(h, c))
	}
}

// withoutHash removes the hash from requests for OpenAPI documents. Clients get the hash from the
// API server, which refreshes it once a minute, so it is stale after an update or a switch from
// metrics-server. k8s.io/apiserver would respond with a redirect, which the API server does not
// forward.
func withoutHash(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if query := r.URL.Query(); strings.HasPrefix(r.URL.Path, "/openapi/v3/") && query.Has("hash") {
			query.Del("hash")
			r = r.Clone(r.Context())
			r.URL.RawQuery = query.Encode()
		}
		next.ServeHTTP(w, r)
	})
}
