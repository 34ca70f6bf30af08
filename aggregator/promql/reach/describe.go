package reach

import "strings"

// Describe returns the names of what a rule lacks, and a message that explains why it is not evaluated.
func Describe(lacks []Lack) (names []string, message string) {
	for _, l := range lacks {
		names = append(names, l.Name)
	}
	return names, "the rule needs " + List(lacks)
}

// Warning returns a message about the lacks of a rule that still works, or "".
func (r Report) Warning() string {
	if r.Decisive || len(r.Lacks) == 0 {
		return ""
	}
	return "the rule is evaluated without " + List(r.Lacks)
}

// List returns the names of the lacks, grouped by their reasons.
func List(lacks []Lack) string {
	var reasons []string
	byReason := map[string][]string{}
	for _, l := range lacks {
		if byReason[l.Why] == nil {
			reasons = append(reasons, l.Why)
		}
		byReason[l.Why] = append(byReason[l.Why], l.Name)
	}
	for i, why := range reasons {
		reasons[i] = strings.Join(byReason[why], ", ") + " (" + why + ")"
	}
	return strings.Join(reasons, " and ")
}
