package custommetrics

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ss subscriptions
		ss.open()
		subscribe := func(namespace string, i, values int) subjectKey {
			s := &subject{subjectKey: subjectKey{namespace: namespace, metric: fmt.Sprint("m", i)}}
			ss.store(s, &result{time: time.Now(), values: make([]value, values)})
			return s.subjectKey
		}
		early := subscribe("shop", 0, 1)
		for i := range maxWeight {
			subscribe("greedy", i, 100)
		}
		late := subscribe("bank", 0, 1)
		if ss.poll(early) == nil || ss.poll(late) == nil {
			t.Error("one namespace has displaced another")
		}
		if got, want := len(ss.due()), maxNamespaceWeight/2+2; got != want {
			t.Errorf("got %d subscriptions, want %d", got, want)
		}

		time.Sleep(maxAge + time.Second)
		if ss.poll(early) != nil {
			t.Error("an old result is served")
		}
		subscribe("bank", 0, 1) // An evaluation is no poll.
		time.Sleep(expiresAfter)
		if due := ss.due(); len(due) != 1 || due[0].subjectKey != early || ss.weight != 1 || len(ss.weights) != 1 {
			t.Errorf("%d subscriptions remain, with the weights %v", len(due), ss.weights)
		}
	})
}
