package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// snapshotQueries read each kind of series: the kubelet's summary, the sources proc and cadvisor, and states.
var snapshotQueries = []string{
	`container_memory_working_set_bytes{namespace="shop",container!=""}`,
	`container_cpu_usage_seconds_total{namespace="shop",container!=""}`,
	`node_load1`,
	`container_oom_events_total{namespace="shop"}`,
	`kube_node_info`,
	`kube_pod_info{namespace="shop"}`,
	`kube_pod_container_status_restarts_total{namespace="shop"}`,
}

// A snapshot has what Rollcall returned for a period, by path. Each result is a sorted list of samples
// or events, so that releases with different JSON can be compared.
type snapshot map[string][]string

// takeSnapshot records the period from start until two minutes later or until now, whichever is longer.
// The period must have events of the given types.
func (f *fleet) takeSnapshot(start time.Time, queries []string, events ...string) snapshot {
	f.Helper()
	start = start.Truncate(slot).Add(slot)
	// The kubelet's metrics are read once a minute.
	time.Sleep(time.Until(start.Add(2 * time.Minute)))
	end := time.Now().Truncate(slot)
	// An event may be recorded up to a minute after it has happened.
	time.Sleep(time.Until(end.Add(time.Minute + slot)))

	period := fmt.Sprintf("start=%d&end=%d", start.Unix(), end.Unix())
	paths := []string{"/api/v1/node?" + period}
	for _, query := range queries {
		paths = append(paths, "/api/v1/query_range?step=15&"+period+"&query="+url.QueryEscape(query))
	}
	for _, kind := range events {
		paths = append(paths, fmt.Sprintf("/api/v1/event?type=%s&start=%d&end=%d", kind, start.Add(-2*slot).Unix(), end.Unix()))
	}
	s := snapshot{}
	for _, path := range paths {
		f.eventually(path, func(ctx context.Context) error {
			items, remarks, err := f.items(ctx, path)
			if err != nil {
				return err
			}
			if len(items) == 0 {
				return fmt.Errorf("the result is empty; %s", remarks)
			}
			f.Logf("%s: %d items %s", path, len(items), remarks)
			s[path] = items
			return nil
		})
	}
	return s
}

// check waits until each path has its recorded result. A different result must report that data is missing.
func (s snapshot) check(f *fleet, when string) {
	f.Helper()
	for path, want := range s {
		f.eventually(when+": "+path, func(ctx context.Context) error {
			got, remarks, err := f.items(ctx, path)
			if err != nil {
				return err
			}
			if slices.Equal(got, want) {
				f.Logf("%s: %s is unchanged %s", when, path, remarks)
				return nil
			}
			difference := fmt.Sprintf("lacks %s and adds %s", describeMissing(want, got), describeMissing(got, want))
			if remarks == "" {
				f.Errorf("%s: %s claims to be complete, but %s", when, path, difference)
				return nil
			}
			return errors.New(difference + "; " + remarks)
		})
	}
}

// describeMissing returns the number of items that a sorted list lacks, and the first few.
func describeMissing(items, sorted []string) string {
	missing := slices.DeleteFunc(slices.Clone(items), func(item string) bool {
		_, found := slices.BinarySearch(sorted, item)
		return found
	})
	return fmt.Sprintf("%d items %q", len(missing), missing[:min(len(missing), 5)])
}

// items returns the samples or events of a response, and what it reports as missing.
func (f *fleet) items(ctx context.Context, path string) (items []string, remarks string, err error) {
	body, err := f.get(ctx, f.c.Nodes[0], "http://"+f.service+path)
	if err != nil {
		return nil, "", err
	}
	var r struct {
		answer
		Data struct {
			Result []struct {
				Metric map[string]string
				Values [][2]json.RawMessage
			}
		}
		Events []struct {
			Time                        int64
			Type, Kind, Namespace, Name string
		}
		Warnings []string
	}
	if err := json.Unmarshal([]byte(body), &r); err != nil {
		return nil, "", err
	}
	for _, n := range r.Nodes {
		for _, p := range n.Metrics {
			items = append(items, fmt.Sprint(n.Name, p))
		}
	}
	for _, series := range r.Data.Result {
		for _, v := range series.Values {
			items = append(items, fmt.Sprintf("%v %s %s", series.Metric, v[0], v[1]))
		}
	}
	for _, e := range r.Events {
		items = append(items, fmt.Sprint(e))
	}
	slices.Sort(items)
	remarks = strings.Join(r.Warnings, "; ")
	if r.Coverage.Expected > 0 && !r.Coverage.Complete {
		remarks += fmt.Sprintf(" coverage %+v", r.Coverage)
	}
	return items, remarks, nil
}
