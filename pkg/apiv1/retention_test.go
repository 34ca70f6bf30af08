package apiv1

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestRetention(t *testing.T) {
	const day = 86400
	for retention, window := range map[int64]int64{3600: day, day: day, day + 3600: day, 7 * day: 7 * day, 30 * day: 14 * day} {
		var workloads someWorkloads
		h := New(Config{
			Resolution: 15 * time.Second, Workload: &workloads,
			Retention: func() (time.Duration, int64) { return time.Duration(retention) * time.Second, 1000 },
		}, &fake{})
		get := func(path string) string {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/"+path, nil))
			return w.Body.String()
		}
		want := fmt.Sprintf(`{"seconds":%d,"oldest":1000,"workloadSeconds":%d}`+"\n", retention, window)
		if got := get("retention"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		get(fmt.Sprintf("workload?end=%d&window=%d", t0, window))
		explicit := workloads.asked
		get(fmt.Sprintf("workload?end=%d", t0))
		if workloads.asked != explicit || explicit.To != t0 {
			t.Errorf("a retention of %d s: the default is %+v, want %+v", retention, workloads.asked, explicit)
		}
	}
}
