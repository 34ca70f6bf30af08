package series

import (
	"math"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestBlocksWithoutASeriesAreNotReadAgain(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.collect(0, 15, "old")
		n.collect(15, 31, "new")
		must(t, n.Flush(t.Context()))
		time.Sleep(time.Until(time.Unix(start+3600, 0)))
		must(t, n.selectErr())

		count := func(operator, pod string) (series int) {
			m, err := model.NewMatcher("pod", operator, pod)
			must(t, err)
			for _, err := range n.Reader("a").Select(t.Context(), 0, math.MaxInt64, model.Matchers{m}) {
				must(t, err)
				series++
			}
			return series
		}
		for matcher, want := range map[[2]string]int{{"=", "old"}: 1, {"=~", "old|other"}: 1, {"!=", "other"}: 2, {"=~", "o.*|"}: 1} {
			if got := count(matcher[0], matcher[1]); got != want {
				t.Errorf("%s selects %d series, want %d", matcher, got, want)
			}
		}
		n.inject(func(errorfs.Op) error { return errorfs.ErrInjected })
		if got := count("=", "other"); got != 0 {
			t.Errorf("got %d series of a pod that has none", got)
		}
		n.inject(func(errorfs.Op) error { return nil })
	})
}
