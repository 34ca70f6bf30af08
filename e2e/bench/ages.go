package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// agePeriod is for how long ages are measured. An age rises until the next value arrives, so it has whole slots.
	agePeriod = 3 * resolution
	// ageInterval is the time between two lists of nodes. It is short, so that they fall into all parts of a slot.
	ageInterval = time.Second
)

// measureAges reports how old the nodes' values are when the servers return them, while the load continues.
func (c *cluster) measureAges(ctx context.Context, servers []*pod, load func(time.Duration) error) error {
	rows := make([][]string, len(servers))
	var g errgroup.Group
	g.Go(func() error { return load(agePeriod) })
	for i, server := range servers {
		client := c.newProxyClient()
		g.Go(func() (err error) {
			rows[i], err = c.ageRow(ctx, client, server)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	c.report.addTable([]string{"age of the nodes' values", "median, s", "99th percentile, s", "highest, s", "fewest nodes in a list"}, rows)
	return nil
}

// ageRow lists the nodes of one server throughout agePeriod, and summarizes the ages of all values.
func (c *cluster) ageRow(ctx context.Context, client *http.Client, server *pod) ([]string, error) {
	var all []float64
	fewest := c.nodes
	began := time.Now()
	for next := ageInterval; next <= agePeriod; next += ageInterval {
		ages, err := listAges(ctx, client, server)
		if err != nil {
			return nil, err
		}
		all = append(all, ages...)
		fewest = min(fewest, len(ages))
		if err := sleep(ctx, next-time.Since(began)); err != nil {
			return nil, err
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s lists no nodes", server.name)
	}
	slices.Sort(all)
	percentile := func(p int) string { return fmt.Sprintf("%.1f", all[(len(all)-1)*p/100]) }
	return []string{fmt.Sprintf("%s, %d nodes", server.name, c.nodes), percentile(50), percentile(99), percentile(100), fmt.Sprint(fewest)}, nil
}

// listAges returns the time from each node's timestamp to the arrival of the list, in seconds.
func listAges(ctx context.Context, client *http.Client, server *pod) ([]float64, error) {
	body, err := send(ctx, client, http.MethodGet, server.listURL("nodes"), autoscalerHeader(), nil)
	if err != nil {
		return nil, err
	}
	arrived := time.Now()
	var list struct {
		Items []struct{ Timestamp time.Time }
	}
	if err := json.Unmarshal(body, &list); err != nil {
		return nil, fmt.Errorf("parse the nodes of %s: %w", server.name, err)
	}
	ages := make([]float64, len(list.Items))
	for i, item := range list.Items {
		ages[i] = arrived.Sub(item.Timestamp).Seconds()
	}
	return ages, nil
}
