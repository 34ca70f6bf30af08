package event

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// warnings is a fleet with a warning about a node, and one in each of two namespaces.
type warnings struct{}

func (warnings) Policy() query.Policy { return query.Policy{Anonymous: true} }

func (warnings) States(_ context.Context, q states.Query, _ time.Duration, add func(string, []byte) error) (coverage.Coverage, error) {
	var log state.Log
	for _, namespace := range []string{"", "shop", "vault"} {
		log.Events = append(log.Events, state.Event{Object: state.Ref{Namespace: namespace}, First: 5, Last: 5, Message: "in " + namespace})
	}
	return coverage.Coverage{}, q.Run(&state.Source{Log: log.Select(&q.Filter)}, func(record []byte) error { return add("node-1", record) })
}

// reader may see all metrics, and the events of some namespaces.
type reader query.Namespaces

func (reader) Nodes(context.Context) (bool, error) { return true, nil }

func (reader) Pods(context.Context, string) (query.Namespaces, error) {
	return query.Namespaces{All: true}, nil
}

func (r reader) Events(context.Context, []string) (query.Namespaces, error) {
	return query.Namespaces(r), nil
}

func TestMessagesNeedTheRightToListEvents(t *testing.T) {
	all := []string{"in ", "in shop", "in vault"}
	tests := map[string]struct {
		caller *query.Caller
		want   []string
	}{
		"open port":      {nil, all},
		"all namespaces": {query.NewCaller(reader{All: true}), all},
		"one namespace":  {query.NewCaller(reader{Names: []string{"shop"}}), []string{"", "in shop", ""}},
		"none":           {query.NewCaller(reader{}), []string{"", "", ""}},
	}
	for name, tt := range tests {
		q := apiv1.EventRequest{Request: events.Request{Period: period.Period{To: 10}, Limit: 10}}
		list, covered, err := Source{warnings{}}.Select(query.WithCaller(t.Context(), tt.caller), q)
		var got []string
		for _, e := range list.Events {
			got = append(got, e.Message)
		}
		if noted := len(covered.LeftOut) > 0; err != nil || !slices.Equal(got, tt.want) || noted != slices.Contains(got, "") {
			t.Errorf("%s: got %q, %q, %v; want %q", name, got, covered.LeftOut, err, tt.want)
		}
	}
}
