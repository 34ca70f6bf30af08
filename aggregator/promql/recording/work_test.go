package recording

import (
	"strings"
	"testing"
)

func TestChargeCountsMatchingOwnMetrics(t *testing.T) {
	slow := `"` + strings.Repeat("(?:.?){1000}", 5) + `[#%]"`
	rules := NewSet([]Rule{{Name: "a:b", Expr: `{__name__=~` + slow + `}`, Namespace: "shop"}}).For("shop")
	for name, c := range map[string]struct {
		text string
		fits bool
	}{
		"slow pattern of names":      {`{__name__=~` + slow + `}`, false},
		"slow pattern before a name": {`{__name__=~` + slow + `,__name__="up"}`, false},
		"through a recording rule":   {`a:b`, false},
		"slow pattern of a label":    {`{__name__=~"node_.*",job=~` + slow + `}`, true},
		"ordinary patterns":          {strings.Repeat(`{__name__=~"node_(cpu|memory)_.*"} + `, 50) + "1", true},
	} {
		t.Run(name, func(t *testing.T) {
			budget := Budget(128 << 20)
			if got := rules.Charge(&budget, c.text); got != c.fits {
				t.Errorf("got %t, want %t", got, c.fits)
			}
		})
	}
}
