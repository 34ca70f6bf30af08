package podlog

import (
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// ParseSelector parses a label selector as the API server does.
func ParseSelector(text string) (all []workload.Requirement, _ error) {
	parsed, err := labels.ParseToRequirements(text)
	if err != nil {
		return nil, &query.Error{Code: query.Invalid, Parameter: "labelSelector", Message: `parameter "labelSelector": ` + err.Error()}
	}
	for _, r := range parsed {
		operator := workload.Operator(r.Operator())
		switch r.Operator() {
		case selection.Equals, selection.DoubleEquals:
			operator = workload.In
		case selection.NotEquals:
			operator = workload.NotIn
		}
		all = append(all, workload.Requirement{Label: r.Key(), Operator: operator, Values: r.ValuesUnsorted()})
	}
	return all, nil
}
