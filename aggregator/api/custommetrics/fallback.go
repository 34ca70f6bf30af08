package custommetrics

import (
	"context"
	"fmt"
	"time"

	prommodel "github.com/prometheus/common/model"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/pkg/bounded"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// ownReach is how long a namespace's own series keep an autoscaler from using shared ones. It is the default retention.
const ownReach = 24 * time.Hour

// ownSeries caches when the namespace last had series of its own for a subject, or the zero time. It has only the subjects
// that shared series could serve.
type ownSeries = bounded.Map[ownKey, time.Time]

type ownKey struct {
	subjectKey
	metric string
}

// newOwnSeries returns a cache of at most 4 MiB.
func newOwnSeries() *ownSeries { return bounded.NewMap[ownKey, time.Time](4<<20, time.Hour) }

func (k ownKey) bytes() int { return 4*maxName + len(k.seriesSelector) }

// noteOwnSeries records that a reading has series of the request's namespace.
func (r *request) noteOwnSeries(found *reading) {
	if !found.isShared && len(found.sums) > 0 && len(r.sharesOf(found.candidate)) > 0 {
		key := ownKey{r.subjectKey, found.metric}
		r.ownSeries.Put(key, r.time, key.bytes())
	}
}

// checkFallback returns an error if a shared candidate must not stand in for the namespace's own series, which have only just
// ended. Its exporter may be down, and the shared series may describe another queue of the same name.
func (r *request) checkFallback(ctx context.Context, m candidate) error {
	key := ownKey{r.subjectKey, m.metric}
	last, isCached := r.ownSeries.Get(key)
	if !isCached {
		hasHad, err := r.hasHadOwnSeries(ctx, m)
		if err != nil {
			return err
		}
		if hasHad {
			last = r.time
		}
		r.ownSeries.Put(key, last, key.bytes())
	}
	if r.time.Sub(last) >= ownReach {
		return nil
	}
	const text = "%s is unknown, because the namespace's own series have ended within the last day; " +
		"to read the shared ones instead, add their label namespace to the metric's selector"
	return query.Errorf(query.Incomplete, text, r.metric)
}

// hasHadOwnSeries ignores missing data, because any lost node would block shared series for a day. The result is wrong only if the
// exporter's node has died without a copy, the aggregator has restarted since, and a shared series has the same name.
func (r *request) hasHadOwnSeries(ctx context.Context, m candidate) (bool, error) {
	m.isShared = false
	text := fmt.Sprintf("group(present_over_time(%s[%v]))", r.matchersFor(m).Selector(""), prommodel.Duration(ownReach))
	result, err := r.instant(query.Within(ctx, r.namespace), text)
	if err != nil {
		return false, err
	}
	defer result.Close()
	return len(result.Value.(engine.Vector)) > 0, nil
}
