package coverage

import (
	"cmp"
	"fmt"
	"slices"
)

// A Target identifies the target whose scrapes a result lacks, by the values of its labels. Any of them may be empty.
type Target struct {
	Namespace string `json:"namespace,omitempty"`
	Job       string `json:"job,omitempty"`
	Pod       string `json:"pod,omitempty"`
	Instance  string `json:"instance,omitempty"`
	// OtherLabels is set if the lacking series may have another job, pod or instance. With OtherNamespaces, they may
	// also have another namespace.
	OtherLabels     bool `json:"otherLabels,omitempty"`
	OtherNamespaces bool `json:"otherNamespaces,omitempty"`
	// Hidden is set if the caller may read series of the target, but may not see the target. Its labels then serve only to hold alerts.
	Hidden bool `json:"-"`
}

// AnyTarget stands for targets that are too many to list, or that the caller may not see.
func AnyTarget() Target { return Target{OtherLabels: true, OtherNamespaces: true} }

// String returns a name for messages, or "" if the target has no labels or is hidden.
func (t Target) String() string {
	if t.Hidden {
		return ""
	}
	name := cmp.Or(t.Pod, t.Instance)
	if t.Namespace != "" {
		name = t.Namespace + "/" + cmp.Or(name, "*")
	}
	if t.Job != "" {
		name += " of job " + t.Job
	}
	return name
}

func (t Target) compare(o Target) int {
	return cmp.Or(cmp.Compare(t.Namespace, o.Namespace), cmp.Compare(t.Job, o.Job), cmp.Compare(t.Pod, o.Pod), cmp.Compare(t.Instance, o.Instance))
}

// OfTarget reports whether the absence concerns the scrapes of one target instead of a whole source.
func (a Absence) OfTarget() bool { return a.Target != Target{} }

// LacksSeries reports whether any uncollected period is not [Absence.Slight].
func (c *Coverage) LacksSeries() bool {
	return slices.ContainsFunc(c.Uncollected, func(a Absence) bool { return !a.Slight })
}

// targetsClause describes absences of targets that have the same reason.
func targetsClause(all []Absence, nameNodes bool) string {
	example := all[0]
	from, to := example.From, example.To
	distinct := map[Target]bool{}
	for _, a := range all {
		from = min(from, a.From)
		to = max(to, a.To)
		distinct[a.Target] = true
		if example.Target.String() == "" {
			example = a
		}
	}
	name := example.Target.String()
	var where string
	if nameNodes && example.Node != "" {
		where = " on node " + example.Node
	}
	subject := "target " + name + where
	switch {
	case name == "":
		subject = "some targets" + where
	case len(distinct) > 1:
		subject = fmt.Sprintf("%d targets, such as %s%s,", len(distinct), name, where)
	}
	why := example.Why
	if nameNodes && example.Err != "" {
		why += " (" + example.Err + ")"
	}
	return fmt.Sprintf("%s between %s and %s: %s", subject, formatTime(from), formatTime(to), why)
}
