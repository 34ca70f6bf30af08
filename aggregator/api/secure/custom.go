package secure

import (
	"k8s.io/apiserver/pkg/server"
	custom "k8s.io/metrics/pkg/apis/custom_metrics"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/apiserver"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"
)

// newWithCustom returns a server that has custom.metrics.k8s.io, unless metrics is nil.
//
// The metrics appear only in the discovery document of each version. In the aggregated one, every client of the cluster would
// download them.
func newWithCustom(cfg *server.Config, metrics provider.CustomMetricsProvider) (*server.GenericAPIServer, error) {
	if cfg.OpenAPIConfig != nil { // It lacks the types of this group, which would end the process.
		undocumented := []string{server.APIGroupPrefix + "/" + custom.GroupName}
		cfg.OpenAPIConfig.IgnorePrefixes = undocumented
		cfg.OpenAPIV3Config.IgnorePrefixes = undocumented
	}
	adapter, err := apiserver.CompletedConfig{CompletedConfig: cfg.Complete(nil)}.New("rollcall", metrics, nil)
	if err != nil {
		return nil, err
	}
	return adapter.GenericAPIServer, nil
}
