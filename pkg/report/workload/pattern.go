package workload

import (
	"regexp"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The API server generates a name from a prefix, which it cuts at maxPrefix bytes, and randomLength
// characters of an alphabet without vowels (k8s.io/apiserver/pkg/storage/names).
const (
	maxPrefix    = 58
	randomLength = 5
	alphabet     = "bcdfghjklmnpqrstvwxz2456789"
)

// GeneratedName is a regular expression for the names of pods with a random suffix. Such a name occurs on one node only.
const GeneratedName = ".*-[" + alphabet + "]{5}"

// A Suffix is the part of a pod's name that distinguishes the pods of one controller.
type Suffix string

// The suffixes.
const (
	NoSuffix Suffix = "none"
	Random   Suffix = "random"  // x7k2p
	Ordinal  Suffix = "ordinal" // 0
	NodeName Suffix = "node"    // of a static pod
)

// A Pattern describes the names of some pods. Prefix ends with a dash, unless the name was cut or has
// no suffix.
type Pattern struct {
	Prefix string `json:"prefix,omitempty"`
	Suffix Suffix `json:"suffix"`
}

// PatternOf returns the pattern of the name of a pod on a node.
func PatternOf(pod, node string) Pattern {
	if prefix, ok := strings.CutSuffix(pod, "-"+node); ok {
		return Pattern{prefix + "-", NodeName}
	}
	if n := len(pod) - randomLength; n > 0 && (n == maxPrefix || pod[n-1] == '-') && strings.Trim(pod[n:], alphabet) == "" {
		return Pattern{pod[:n], Random}
	}
	if prefix := strings.TrimRight(pod, "0123456789"); prefix != pod && strings.HasSuffix(prefix, "-") {
		return Pattern{prefix, Ordinal}
	}
	return Pattern{Suffix: NoSuffix}
}

// What controllers put between a workload's name and the random suffix, and what is left of it if the
// name is cut. A template hash is hexadecimal, or uses the alphabet of random suffixes.
var (
	hash     = regexp.MustCompile(`^([0-9a-f]{6,10}|[` + alphabet + `]{5,10})-$`)
	cutHash  = regexp.MustCompile(`^([0-9a-f]{1,10}|[` + alphabet + `]{1,10})$`)
	schedule = regexp.MustCompile(`^[0-9]{8,10}-([0-9]+-)?$`) // in minutes, then the index of an indexed Job
	number   = regexp.MustCompile(`^[0-9]+-$`)
	digits   = regexp.MustCompile(`^[0-9]+$`)
)

// Stem returns the start of the names of a workload's pods.
func Stem(workload string) string { return (workload + "-")[:min(len(workload)+1, maxPrefix)] }

// Stems returns the stems of the workloads that the pattern may match.
func (p Pattern) Stems() (all []string) {
	for i := range min(len(p.Prefix), maxPrefix) {
		if p.Prefix[i] == '-' || i == maxPrefix-1 {
			all = append(all, p.Prefix[:i+1])
		}
	}
	return all
}

// Matches reports whether a workload gives its pods such names.
func (p Pattern) Matches(w state.Owner) bool {
	middle, ok := strings.CutPrefix(p.Prefix, w.Name+"-")
	cut := p.Suffix == Random && len(p.Prefix) == maxPrefix
	if cut && p.Prefix == Stem(w.Name) {
		middle, ok = "", true
	}
	if !ok {
		return false
	}
	direct := p.Suffix == Random && middle == ""
	after := func(whole, part *regexp.Regexp) bool {
		return p.Suffix == Random && whole.MatchString(middle) || cut && (middle == "" || part.MatchString(middle))
	}
	switch w.Kind {
	case state.KindPod:
		return false
	case state.KindStaticPod:
		return p.Suffix == NodeName && middle == ""
	case state.KindStatefulSet:
		return p.Suffix == Ordinal && middle == ""
	case state.KindDaemonSet, state.KindReplicaSet:
		return direct
	case state.KindJob:
		return direct || after(number, digits)
	case state.KindCronJob:
		return after(schedule, digits)
	case state.KindDeployment:
		return after(hash, cutHash)
	default:
		return direct || p.Suffix == Ordinal && middle == "" || after(hash, cutHash) || after(number, digits)
	}
}
