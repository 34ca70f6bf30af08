package simulated

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Events have their own watch, which may be faster than that of Pods.
func TestWarningOvertakesItsPod(t *testing.T) {
	t.Parallel()
	withChurn(t, 3, 1, func(c *churn) {
		c.advance(100)
		pod := ownedBy("p", "StatefulSet", "db")
		pod.UID = "uid-p"
		warning := &core.Event{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "e", UID: "e"}, Type: "Warning", Reason: "FailedMount", Count: 1,
			InvolvedObject: core.ObjectReference{Kind: "Pod", Namespace: "shop", Name: "p", UID: pod.UID},
			Source:         core.EventSource{Component: "kubelet"}, FirstTimestamp: metav1.Now(), LastTimestamp: metav1.Now(),
		}
		c.create(warning)
		synctest.Wait()
		c.set(&core.Pod{ObjectMeta: pod, Spec: core.PodSpec{NodeName: "node-1"}, Status: core.PodStatus{Phase: core.PodPending}})
		c.wait(5 * time.Second)
		warning.Count, warning.LastTimestamp = 2, metav1.Now()
		c.create(warning)
		c.advance(160)

		for _, want := range []string{`"total":1`, `"node":"node-1"`, `"name":"db"`, `"count":2`} {
			c.wantResponse(http.StatusOK, want, "/api/v1/event/shop", "type", "warning", "start", c.at(90), "end", c.at(130))
		}
	})
}
