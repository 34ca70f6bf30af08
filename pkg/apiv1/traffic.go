package apiv1

import "fmt"

// Traffic summarizes the requests that a workload or a revision has served. A nil field is unknown.
type Traffic struct {
	// Metric is the counter of the requests.
	Metric string `json:"metric"`
	// Source is where the requests were counted: [Application], or the name of a proxy. ErrorsSource and LatencySource are
	// where those figures were measured.
	Source        string `json:"source,omitempty"`
	ErrorsSource  string `json:"errorsSource,omitempty"`
	LatencySource string `json:"latencySource,omitempty"`
	// From and To bound the time of the figures, in Unix seconds.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Count is the number of requests.
	Count     int64   `json:"count"`
	PerSecond float64 `json:"perSecond"`
	// ErrorRatio is the share of the requests that failed through a fault of the server.
	ErrorRatio *float64 `json:"errorRatio,omitempty"`
	// Mean and P95 are durations in seconds.
	Mean *float64 `json:"mean,omitempty"`
	P95  *float64 `json:"p95,omitempty"`
	// P95Bound is "<" or ">" if P95 is only the lowest or the highest bound of the histogram.
	P95Bound string `json:"p95Bound,omitempty"`
	// CPUPerRequest is that of all containers, in seconds. Only a revision has it.
	CPUPerRequest *float64 `json:"cpuPerRequest,omitempty"`
}

// Application is the source of the figures that a workload has measured itself.
const Application = "application"

// The values of [TrafficChart.Figure].
const (
	RateFigure   = "rate"
	ErrorsFigure = "errors"
	P95Figure    = "p95"
	// MeanFigure replaces P95Figure if the durations have no buckets.
	MeanFigure = "mean"
)

// The values of [TrafficChart.By].
const (
	ByEndpoint = "endpoint"
	ByStatus   = "status"
	ByPod      = "pod"
	ByRevision = "revision"
)

// A TrafficChart has the PromQL of one figure of a workload.
type TrafficChart struct {
	Figure string `json:"figure"`
	// By is what the figure is split by, or empty for the whole workload.
	By     string `json:"by,omitempty"`
	Metric string `json:"metric"`
	// Source is as in [Traffic].
	Source string `json:"source,omitempty"`
	Query  string `json:"query"`
	// Window is that of the query's rates, in seconds.
	Window int64 `json:"window"`
	// Floor is the lowest bound of a histogram, in seconds. A quantile with this value may be any lower one.
	Floor float64 `json:"floor,omitempty"`
	// Ceiling is the highest bound of a histogram, in seconds. A quantile with this value may be any higher one.
	Ceiling float64 `json:"ceiling,omitempty"`
}

// FormatRatio formats a share of requests as a percentage, without rounding a small one to 0.
func FormatRatio(share float64) string {
	percent := 100 * share
	switch {
	case percent == 0:
		return "0 %"
	case percent < 0.01:
		return "<0.01 %"
	case percent < 1:
		return fmt.Sprintf("%.2f %%", percent)
	}
	return fmt.Sprintf("%.1f %%", percent)
}

// FormatSeconds formats the duration of a request.
func FormatSeconds(seconds float64) string {
	switch {
	case seconds < 0.01:
		return fmt.Sprintf("%.2f ms", 1000*seconds)
	case seconds < 1:
		return fmt.Sprintf("%.0f ms", 1000*seconds)
	}
	return fmt.Sprintf("%.2f s", seconds)
}
