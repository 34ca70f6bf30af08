package targets

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// MaxTargets limits the targets of a node, and MaxConfinedTargets the confined ones of one namespace on it.
	MaxTargets, MaxConfinedTargets = 1000, 128
	// MinInterval is the shortest interval of a target, and MinConfinedInterval that of a confined one.
	MinInterval, MinConfinedInterval = 5 * time.Second, 15 * time.Second
	// MaxTimeout limits a scrape. A sample has the time at which its scrape began, and cannot be stored much later.
	MaxTimeout = time.Minute
	// MaxLabelBytes limits the labels of a target, and MaxURL its URL, in bytes.
	MaxLabelBytes, MaxURL = 2 << 10, 4 << 10
	// MaxLabels limits the labels of a target or a series. Queries between members allow twice as many.
	MaxLabels = 128
)

// A List has the targets of one node. It holds no secrets.
type List struct {
	// Pools has the settings of each pool that a target names.
	Pools   map[string]*Pool `json:"pools,omitempty"`
	Targets []*Target        `json:"targets,omitempty"`
	// Reserved has the sorted names of Rollcall's own metrics, which no target may supply.
	Reserved []string `json:"reserved,omitempty"`
	// Unlisted describes the targets whose objects the aggregator could not list. The agent keeps those that it has.
	// Agents up to 9bb9f453 ignore it.
	Unlisted []Origin `json:"unlisted,omitempty"`
}

// An Origin describes the targets that depend on one kind of object.
type Origin struct {
	// Pools is a prefix of the names of their pools.
	Pools string `json:"pools"`
	// WithoutPod limits them to the targets without a pod.
	WithoutPod bool `json:"withoutPod,omitempty"`
}

// MayLack reports whether a target may be absent from the list only because its objects are unlisted.
func (l *List) MayLack(t *Target) bool {
	return slices.ContainsFunc(l.Unlisted, func(o Origin) bool {
		isExcluded := o.WithoutPod && t.HasPod()
		return strings.HasPrefix(t.Pool, o.Pools) && !isExcluded
	})
}

// Validate checks the structure of a list from the network or the disk. It accepts nil.
func (l *List) Validate() error {
	if l == nil {
		return nil
	}
	for _, t := range l.Targets {
		if t == nil || l.Pools[t.Pool] == nil {
			return errors.New("a target has no pool")
		}
	}
	if len(l.Targets) > MaxTargets || !slices.IsSorted(l.Reserved) {
		return errors.New("the list has too many targets, or its reserved names are not sorted")
	}
	return nil
}

// HasRemote reports whether any target is remote. It accepts nil.
func (l *List) HasRemote() bool {
	return l != nil && slices.ContainsFunc(l.Targets, func(t *Target) bool { return t.Remote })
}

// A Pool holds the settings that the targets of one endpoint of a monitor share.
type Pool struct {
	// Untrusted is set if the monitor's namespace is not trusted. Its rules are then limited.
	Untrusted bool `json:"untrusted,omitempty"`
	// These have the meaning of the settings in Prometheus.
	HonorLabels              bool   `json:"honorLabels,omitempty"`
	HonorTimestamps          bool   `json:"honorTimestamps,omitempty"`
	TrackTimestampsStaleness bool   `json:"trackTimestampsStaleness,omitempty"`
	MetricRelabelings        []Rule `json:"metricRelabelings,omitempty"`
	// FollowRedirects allows redirects to another path of the same address. No others are followed.
	FollowRedirects bool   `json:"followRedirects,omitempty"`
	Limits          Limits `json:"limits,omitzero"`
	TLS             TLS    `json:"tls,omitzero"`
	// Accept, if not empty, is the value of that header.
	Accept string `json:"accept,omitempty"`
	// AssumeOpenMetrics applies to a response whose type is not one of the text formats.
	AssumeOpenMetrics bool `json:"assumeOpenMetrics,omitempty"`
	// NoCompression keeps the agent from requesting gzip for a remote target. It never does for others.
	NoCompression bool `json:"noCompression,omitempty"`
	// Domain, if not empty, is where the name of a remote target is looked up first if it has no dot.
	Domain string `json:"domain,omitempty"`
	// NeedsCredentials is set if the pool has an element in [Update.Credentials].
	NeedsCredentials bool `json:"needsCredentials,omitempty"`
}

// Limits are those that a monitor sets. Zero means none. The agent's own limits always apply.
type Limits struct {
	Samples         int   `json:"samples,omitempty"`
	Labels          int   `json:"labels,omitempty"`
	LabelNameBytes  int   `json:"labelNameBytes,omitempty"`
	LabelValueBytes int   `json:"labelValueBytes,omitempty"`
	BodyBytes       int64 `json:"bodyBytes,omitempty"`
}

// TLS describes how the certificate of a target is verified.
type TLS struct {
	ServerName         string `json:"serverName,omitempty"`
	InsecureSkipVerify bool   `json:"insecureSkipVerify,omitempty"`
	// CA is in PEM. If it is empty, the system's roots apply.
	CA string `json:"ca,omitempty"`
	// MinVersion and MaxVersion are constants of crypto/tls, or 0.
	MinVersion uint16 `json:"minVersion,omitempty"`
	MaxVersion uint16 `json:"maxVersion,omitempty"`
}

// A Target is a URL that an agent scrapes.
type Target struct {
	// Pool is the name of its settings, such as serviceMonitor/shop/checkout/0.
	Pool string `json:"pool"`
	URL  string `json:"url"`
	// Labels are added to all its series.
	Labels   labels.Labels `json:"labels"`
	Interval time.Duration `json:"interval"`
	Timeout  time.Duration `json:"timeout"`
	// Pod has the UID that the kubelet reports, and IP is the pod's address. A target without a pod has only the
	// namespace of the object that names it.
	Pod      model.PodRef `json:"pod"`
	IP       netip.Addr   `json:"ip"`
	Confined bool         `json:"confined,omitempty"`
	// Token makes the agent send [Update.Token].
	Token bool `json:"token,omitempty"`
	// Remote is set if the target is not on the agent's node. Aggregators may then move it to another agent.
	Remote bool `json:"remote,omitempty"`
}

// HasPod reports whether the target belongs to a pod.
func (t *Target) HasPod() bool { return t.Pod.Name != "" }

// IsAnnotated reports whether the target comes from an annotation, and so has no monitor that users can change.
func (t *Target) IsAnnotated() bool { return strings.HasPrefix(t.Pool, "annotation/") }

// ID identifies a target while its settings change.
func (t *Target) ID() string {
	return fmt.Sprintf("%s %s %s %x", t.Pool, t.Pod.UID, t.URL, labels.StableHash(t.Labels))
}

// Validate returns the reason why a target must not be scraped, or nil.
func (t *Target) Validate() error {
	u, err := url.Parse(t.URL)
	switch {
	case len(t.URL) > MaxURL:
		return fmt.Errorf("the URL exceeds %d bytes", MaxURL)
	case err != nil || u.Hostname() == "" || u.User != nil:
		return fmt.Errorf("%.200q is not a valid URL", t.URL)
	case u.Scheme != "http" && u.Scheme != "https":
		return fmt.Errorf("the scheme %.32q is neither http nor https", u.Scheme)
	case t.Labels.ByteSize() > MaxLabelBytes || t.Labels.Len() > MaxLabels:
		return fmt.Errorf("the target has more than %d labels, or they exceed %d bytes", MaxLabels, MaxLabelBytes)
	case t.Interval < MinInterval || t.Timeout <= 0 || t.Timeout > min(t.Interval, MaxTimeout):
		return fmt.Errorf("the interval %v or the timeout %v is out of range", t.Interval, t.Timeout)
	case t.Token && u.Scheme != "https":
		return errors.New("a token is sent only over HTTPS")
	case IsReservedJob(t.Labels.Get(JobLabel), t.Confined):
		return fmt.Errorf("the job %q is one of Rollcall's own; choose another", t.Labels.Get(JobLabel))
	case t.Confined:
		return t.validateConfined(u)
	case t.Remote:
		return checkRemoteHost(u.Hostname())
	}
	return nil
}

func (t *Target) validateConfined(u *url.URL) error {
	host, _ := netip.ParseAddr(u.Hostname())
	switch {
	case !t.IP.IsGlobalUnicast():
		return fmt.Errorf("%v is not the address of a pod", t.IP)
	case host != t.IP:
		return fmt.Errorf("the address %.100q is not that of the pod; only the monitors and pods of trusted namespaces may change it", u.Host)
	case t.Token:
		return errors.New("only the monitors and pods of trusted namespaces may use a token")
	case t.Pod.Namespace == "" || t.Labels.Get(model.NamespaceLabel) != t.Pod.Namespace:
		return errors.New("the label namespace is not that of the pod")
	case t.Interval < MinConfinedInterval:
		return fmt.Errorf("the interval is shorter than %v", MinConfinedInterval)
	}
	return nil
}
