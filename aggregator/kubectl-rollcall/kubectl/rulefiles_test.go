package kubectl

import (
	"fmt"
	"strings"
	"testing"
)

func TestRecordingRuleWithTooManyLabels(t *testing.T) {
	for labels, valid := range map[int]bool{128: true, 129: false} {
		var pairs []string
		for i := range labels {
			pairs = append(pairs, fmt.Sprintf("l%d: x", i))
		}
		file := "groups: [{name: g, rules: [{record: 'a:b', expr: up, labels: {" + strings.Join(pairs, ", ") + "}}]}]"
		_, err := readRuleFile("-", strings.NewReader(file))
		if (err == nil) != valid || !valid && !strings.Contains(err.Error(), "at most 128 labels") {
			t.Errorf("%d labels: error %v", labels, err)
		}
	}
}
