package monitor

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A spec has the supported fields of a ServiceMonitor or a PodMonitor.
type spec struct {
	commonSpec
	selectionSpec
	Endpoints           []json.RawMessage `json:"endpoints"`
	PodMetricsEndpoints []json.RawMessage `json:"podMetricsEndpoints"`

	JobLabel        string   `json:"jobLabel"`
	TargetLabels    []string `json:"targetLabels"`
	PodTargetLabels []string `json:"podTargetLabels"`

	ServiceDiscoveryRole string `json:"serviceDiscoveryRole"`
	// AttachMetadata is supported only if it is off.
	AttachMetadata struct {
		Node bool `json:"node"`
	} `json:"attachMetadata"`
	// SelectorMechanism does not change the targets.
	SelectorMechanism string `json:"selectorMechanism"`
}

// A commonSpec has the fields that all kinds of monitors have.
type commonSpec struct {
	SampleLimit           int    `json:"sampleLimit"`
	TargetLimit           int    `json:"targetLimit"`
	LabelLimit            int    `json:"labelLimit"`
	LabelNameLengthLimit  int    `json:"labelNameLengthLimit"`
	LabelValueLengthLimit int    `json:"labelValueLengthLimit"`
	BodySizeLimit         string `json:"bodySizeLimit"`

	// These are supported only with some values.
	ScrapeProtocols        []string `json:"scrapeProtocols"`
	FallbackScrapeProtocol string   `json:"fallbackScrapeProtocol"`
	ScrapeNativeHistograms bool     `json:"scrapeNativeHistograms"`
	ConvertToNHCB          bool     `json:"convertClassicHistogramsToNHCB"`

	// No value of these changes the series that Rollcall stores.
	KeepDroppedTargets             uint64          `json:"keepDroppedTargets"`
	ScrapeClassicHistograms        bool            `json:"scrapeClassicHistograms"`
	NativeHistogramBucketLimit     uint64          `json:"nativeHistogramBucketLimit"`
	NativeHistogramMinBucketFactor json.RawMessage `json:"nativeHistogramMinBucketFactor"`
}

// A selectionSpec selects Services, pods or Ingresses.
type selectionSpec struct {
	Selector          selectorSpec `json:"selector"`
	NamespaceSelector struct {
		Any        bool     `json:"any"`
		MatchNames []string `json:"matchNames"`
	} `json:"namespaceSelector"`
}

type selectorSpec struct {
	MatchLabels      map[string]string `json:"matchLabels"`
	MatchExpressions []struct {
		Key      string   `json:"key"`
		Operator string   `json:"operator"`
		Values   []string `json:"values"`
	} `json:"matchExpressions"`
}

// An endpointSpec has the supported fields of an endpoint.
type endpointSpec struct {
	Port       string              `json:"port"`
	PortNumber int32               `json:"portNumber"`
	TargetPort nameOrNumber        `json:"targetPort"`
	Path       string              `json:"path"`
	Scheme     string              `json:"scheme"`
	Params     map[string][]string `json:"params"`

	Interval      string `json:"interval"`
	ScrapeTimeout string `json:"scrapeTimeout"`

	HonorLabels              bool           `json:"honorLabels"`
	HonorTimestamps          *bool          `json:"honorTimestamps"`
	TrackTimestampsStaleness bool           `json:"trackTimestampsStaleness"`
	FollowRedirects          *bool          `json:"followRedirects"`
	FilterRunning            *bool          `json:"filterRunning"`
	ProxyFromEnvironment     bool           `json:"proxyFromEnvironment"`
	Relabelings              []targets.Rule `json:"relabelings"`
	MetricRelabelings        []targets.Rule `json:"metricRelabelings"`

	TLSConfig         json.RawMessage `json:"tlsConfig"`
	BearerTokenFile   string          `json:"bearerTokenFile"`
	BearerTokenSecret keySpec         `json:"bearerTokenSecret"`
	Authorization     struct {
		Type        string  `json:"type"`
		Credentials keySpec `json:"credentials"`
	} `json:"authorization"`
	BasicAuth struct {
		Username keySpec `json:"username"`
		Password keySpec `json:"password"`
	} `json:"basicAuth"`

	// EnableHTTP2 does not change the series. Agents use HTTP/1.1.
	EnableHTTP2 bool `json:"enableHttp2"`
	// escaping is the nameEscapingScheme of a ScrapeConfig, in the form of the header Accept.
	escaping string
}

type tlsSpec struct {
	CA                 secretOrConfigMap `json:"ca"`
	Cert               secretOrConfigMap `json:"cert"`
	KeySecret          keySpec           `json:"keySecret"`
	CAFile             string            `json:"caFile"`
	ServerName         string            `json:"serverName"`
	InsecureSkipVerify bool              `json:"insecureSkipVerify"`
	MinVersion         string            `json:"minVersion"`
	MaxVersion         string            `json:"maxVersion"`
}

type secretOrConfigMap struct {
	Secret    keySpec `json:"secret"`
	ConfigMap keySpec `json:"configMap"`
}

// A keySpec names a key of a Secret or a ConfigMap. The operator requires it whatever Optional says.
type keySpec struct {
	Name     string `json:"name"`
	Key      string `json:"key"`
	Optional bool   `json:"optional"`
}

// A nameOrNumber is a port. Only one of its fields is set.
type nameOrNumber Port

// UnmarshalJSON implements [json.Unmarshaler].
func (p *nameOrNumber) UnmarshalJSON(text []byte) error {
	if bytes.HasPrefix(text, []byte(`"`)) {
		return json.Unmarshal(text, &p.Name)
	}
	return json.Unmarshal(text, &p.Number)
}

func (p nameOrNumber) String() string {
	if p.Number != 0 {
		return strconv.Itoa(int(p.Number))
	}
	return p.Name
}

// decode decodes an object of a monitor. A field that the result lacks is an error unless it is empty, as charts often
// render it.
func decode[T spec | endpointSpec | tlsSpec | probeSpec | proberSpec | scrapeConfigSpec](text []byte) (result T, _ error) {
	if len(text) == 0 {
		return result, nil
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return result, explainDecoding(err)
	}
	maps.DeleteFunc(fields, func(_ string, value json.RawMessage) bool {
		return slices.Contains([]string{"null", `""`, "{}", "[]", "0"}, string(value))
	})
	text, err := json.Marshal(fields)
	if err != nil {
		return result, err
	}
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	err = strict.Decode(&result)
	return result, explainDecoding(err)
}

// explainDecoding returns an error of package json in the terms of a monitor.
func explainDecoding(err error) error {
	if err == nil {
		return nil
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("the field %.100q has a value of the wrong type", wrong.Field)
	}
	field, unknown := strings.CutPrefix(err.Error(), "json: unknown field ")
	switch {
	case !unknown:
		return fmt.Errorf("%.200s", err.Error())
	case strings.HasSuffix(field, `SDConfigs"`):
		return fmt.Errorf("the discovery %.100s is not supported; use staticConfigs, a ServiceMonitor or a PodMonitor", field)
	case field == `"scrapeClass"`:
		return errors.New(`the field "scrapeClass" is not supported, because a Prometheus defines the classes; copy its settings into the monitor`)
	case field == `"oauth2"`:
		return errors.New(`the field "oauth2" is not supported; use authorization, with a token in a Secret`)
	case strings.HasSuffix(field, `File"`):
		return fmt.Errorf("the field %.100s is not supported, because a monitor cannot name a file; use a Secret", field)
	}
	return fmt.Errorf("the field %.100s is not supported", field)
}
