package labelled

// A Source is where an agent reads labelled series.
type Source string

// The sources. Their names are stored, and are values of --sources.
const (
	// Proc is the part of /proc in which a restricted pod sees the node's values.
	Proc Source = "proc"
	// Host is the node's network interfaces, connections and file systems. It needs the host's namespaces.
	Host Source = "host"
	// Cadvisor is the kubelet's /metrics/cadvisor.
	Cadvisor Source = "cadvisor"
	// Kubelet is the kubelet's /metrics.
	Kubelet Source = "kubelet"
)

// Sources returns all sources.
func Sources() []Source { return []Source{Proc, Host, Cadvisor, Kubelet} }
