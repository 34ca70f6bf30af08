package eval

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestReport(t *testing.T) {
	span := func(from, to int64) period.Set { return period.Set{{From: from, To: to}} }
	whole := span(0, 2000)
	for name, c := range map[string]struct {
		enabled, failed, dropped, sampled period.Set
		copy, departed, optional          bool
		disabled, uncollected             string
	}{
		"throughout":           {enabled: whole, sampled: whole},
		"off":                  {sampled: whole, disabled: "[{1000 2000}]", uncollected: "1000-2000 the source was off"},
		"off and optional":     {sampled: whole, optional: true, disabled: "[{1000 2000}]"},
		"turned on":            {enabled: span(1500, 2000), sampled: whole, disabled: "[{1000 1500}]", uncollected: "1000-1500 the source was off"},
		"turned off":           {enabled: span(0, 1860), sampled: whole, disabled: "[{1860 2000}]", uncollected: "1860-2000 the source was off"},
		"new node":             {enabled: span(1560, 2000), sampled: span(1515, 2000)},
		"not yet read":         {sampled: span(1950, 2000), disabled: "[{1000 2000}]", uncollected: "1950-2000 the source was off, or the new agent"},
		"evicted run":          {enabled: span(1500, 2000), sampled: whole, disabled: "[{1000 1500}]", uncollected: "1000-1500 the source was off, or its series exceeded --max-series-disk"},
		"not yet due":          {enabled: span(0, 1920), sampled: whole},
		"agent was down":       {enabled: span(0, 1200).Union(span(1800, 2000)), sampled: span(0, 1200).Union(span(1800, 2000))},
		"copy ends earlier":    {enabled: span(0, 1860), sampled: whole, copy: true, optional: true, uncollected: "1860-2000 the copy"},
		"copy lacks a reading": {enabled: span(0, 1980), sampled: whole, copy: true, uncollected: "1980-2000 the copy"},
		"node has departed":    {enabled: span(0, 1980), sampled: whole, copy: true, departed: true},
		"failed":               {enabled: whole, failed: span(900, 1200), sampled: whole, optional: true, uncollected: "1000-1200 the agent could not"},
		"dropped":              {enabled: whole, dropped: span(1200, 1260), sampled: whole, uncollected: "1200-1260 " + counter},
	} {
		t.Run(name, func(t *testing.T) {
			var m Memory
			m.AddCollection(labelled.Collection{
				Source: labelled.Cadvisor, Interval: time.Minute, Enabled: c.enabled, Stored: c.enabled.Subtract(c.failed),
				Dropped: map[string]period.Set{counter: c.dropped, "container_cpu_cfs_throttled_periods_total": whole},
			})
			o := Operation{
				Kind: Select, Matchers: matching(counter), Start: 1000_000, End: 1999_999, Sources: []labelled.Source{labelled.Cadvisor},
				Optional: c.optional, OnlyEnabled: true,
			}
			r, err := (&Node{Sources: &m, Resolution: slot, Sampled: c.sampled, Copy: c.copy}).Run(t.Context(), &Request{Operations: []Operation{o}}, nil)
			if err != nil {
				t.Fatal(err)
			}
			if c.departed {
				r.Ended = whole.Bounds().To
			}
			if got := r.Disabled(&o); (len(got) > 0 || c.disabled != "") && fmt.Sprint(got[labelled.Cadvisor]) != c.disabled || len(r.Skipped) != len(got) {
				t.Errorf("disabled %v and skipped %v, want %s", got, r.Skipped, c.disabled)
			}
			got := r.Uncollected(&o, "a", whole, "")
			if len(got) != min(1, len(c.uncollected)) || len(got) > 0 && !strings.HasPrefix(fmt.Sprint(got[0].From, "-", got[0].To, " ", got[0].Why), c.uncollected) {
				t.Errorf("uncollected %v, want %s", got, c.uncollected)
			}
			for _, a := range got {
				if a.Off != (c.disabled != "") || a.MayBeUnread != (name == "not yet read") {
					t.Errorf("Off is %t, and MayBeUnread is %t", a.Off, a.MayBeUnread)
				}
			}
		})
	}
}

func TestShortPauseOfScrapingIsReported(t *testing.T) {
	whole := period.Period{From: 0, To: 800}
	both := period.Of(period.Period{From: 0, To: 400}, period.Period{From: 404, To: 800})
	for source, want := range map[labelled.Source]int{labelled.Scrape: 1, labelled.Proc: 0} {
		r := Report{Period: whole, Sampled: period.Of(whole), Resolution: 15 * time.Second}
		final := period.Set{{From: 390, To: 400}}
		r.Collections = []labelled.Collection{{Source: source, Interval: 15 * time.Second, Enabled: both, Stored: both, Final: final}}
		o := Operation{Kind: Select, Start: 300_000, End: 500_000, Sources: []labelled.Source{source}}
		got := r.Uncollected(&o, "node-1", period.Of(whole), "")
		if len(got) != want || want > 0 && (got[0].From != 400 || got[0].To != 404) {
			t.Errorf("%s: got %+v, want %d periods", source, got, want)
		}
	}
}

func TestUnwrittenScrapesAreReported(t *testing.T) {
	const written, ended = 450, 465
	rate := Operation{Kind: Aggregate, Start: 500_000, End: 500_000, Window: 2 * time.Minute}
	plain := func(at int64) Operation {
		return Operation{Kind: Aggregate, Start: at * 1000, End: at * 1000, Lookback: 5 * time.Minute}
	}
	for name, c := range map[string]struct {
		operation Operation
		final     period.Set
		ended     int64
		want      string
	}{
		"crash":                          {operation: rate, ended: ended, want: "450-465"},
		"crash before the slot's sample": {operation: rate, ended: written, want: "450-465"},
		"crash of a later agent":         {operation: rate, final: period.Set{{From: 285, To: 300}}, ended: ended, want: "450-465"},
		"crash of a node that returned":  {operation: rate, want: "450-465"},
		"clean stop":                     {operation: rate, final: period.Set{{From: 435, To: written}}, ended: ended},
		"selector before the loss":       {operation: plain(440), ended: ended},
		"selector during the loss":       {operation: plain(460), ended: ended, want: "450-461"},
		"selector after the node's end":  {operation: plain(490), ended: ended},
	} {
		t.Run(name, func(t *testing.T) {
			scraped := period.Of(period.Period{From: 0, To: written})
			sampled := period.Of(period.Period{From: 0, To: cmp.Or(c.ended, ended)})
			r := Report{Period: period.Period{From: 0, To: 800}, Sampled: sampled, Resolution: slot, Copy: c.ended != 0, Ended: c.ended}
			r.Collections = []labelled.Collection{
				{Source: labelled.Scrape, Interval: labelled.ScrapeSlot, Enabled: scraped, Stored: scraped, Final: c.final},
			}
			c.operation.Sources = []labelled.Source{labelled.Scrape}
			var got []string
			for _, a := range r.Uncollected(&c.operation, "node-1", sampled, "") {
				got = append(got, fmt.Sprint(a.From, "-", a.To))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
