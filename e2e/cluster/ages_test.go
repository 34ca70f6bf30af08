package main

import (
	"os"
	"slices"
	"time"
)

// compareAges asks metrics-server and an aggregator on standby at the same moments, and logs
// how old their values are: for two slots or, with ROLLCALL_SOAK, for twenty.
func (u *usage) compareAges() {
	u.Helper()
	period := 2 * slot
	if os.Getenv("ROLLCALL_SOAK") != "" {
		period *= 10
	}
	direct := u.past(u.aggregator())
	// The APIService does not have Rollcall's CA yet.
	direct.CAData = []byte(u.kubectl(nil, "get", "--namespace", rollcall, "configmap/rollcall-trust", "-o", `jsonpath={.data.ca\.crt}`))
	aggregator := u.asker(direct)
	theirs, ours := newBook(false), newBook(false)
	t := time.NewTicker(time.Second)
	defer t.Stop()
	for range period / time.Second {
		if err := theirs.ask(u.Context(), u.metrics); err != nil {
			u.Fatalf("metrics-server: %v", err)
		}
		if err := ours.ask(u.Context(), aggregator); err != nil {
			u.Fatalf("aggregator: %v", err)
		}
		<-t.C
	}
	for name, ages := range map[string][]time.Duration{"metrics-server": theirs.ages, "Rollcall": ours.ages} {
		if len(ages) == 0 {
			u.Fatalf("%s has no values", name)
		}
		slices.Sort(ages)
		u.Logf("age of %d values of %s: median %.1f s, 99 %% %.1f s", len(ages), name, ages[len(ages)/2].Seconds(), ages[len(ages)*99/100].Seconds())
	}
}
