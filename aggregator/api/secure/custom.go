package secure

import (
	"k8s.io/apiserver/pkg/server"
	custom "k8s.io/metrics/pkg/apis/custom_metrics"
	external "k8s.io/metrics/pkg/apis/external_metrics"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/apiserver"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"
)

// newWithProviders returns a server that has custom.metrics.k8s.io and external.metrics.k8s.io. It omits a group whose
// provider is nil.
//
// The metrics appear only in the discovery document of each version. In the aggregated one, every client of the cluster would
// download them.
func newWithProviders(cfg *server.Config, customMetrics provider.CustomMetricsProvider, externalMetrics provider.ExternalMetricsProvider) (*server.GenericAPIServer, error) {
	if cfg.OpenAPIConfig != nil { // It lacks the types of these groups, which would end the process.
		undocumented := []string{server.APIGroupPrefix + "/" + custom.GroupName, server.APIGroupPrefix + "/" + external.GroupName}
		cfg.OpenAPIConfig.IgnorePrefixes = undocumented
		cfg.OpenAPIV3Config.IgnorePrefixes = undocumented
	}
	adapter, err := apiserver.CompletedConfig{CompletedConfig: cfg.Complete(nil)}.New("rollcall", customMetrics, externalMetrics)
	if err != nil {
		return nil, err
	}
	return adapter.GenericAPIServer, nil
}
