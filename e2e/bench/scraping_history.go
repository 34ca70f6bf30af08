package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	// pastPodLifetime is the time after which each pod of a scrapeHistory is replaced, in seconds.
	pastPodLifetime = 6 * 3600
	// scrapeSeconds is scrapeInterval in seconds.
	scrapeSeconds = int64(scrapeInterval / time.Second)
	// pastRetention keeps a scrapeHistory until the measurement has ended.
	pastRetention = retention + 2*time.Hour
)

// A scrapeHistory describes the past scrapes of a cluster.
type scrapeHistory struct {
	period.Period // of whole blocks
	shape
	pods int // per node
}

// newScrapeHistory returns a day and one block, which end with the last complete block.
func newScrapeHistory(s shape, pods int) scrapeHistory {
	end := time.Now().Unix() / model.BlockSeconds * model.BlockSeconds
	start := end - int64(retention/time.Second) - model.BlockSeconds
	return scrapeHistory{period.Period{From: start, To: end}, s, pods}
}

// A pastPod generates the samples of one pod and its successors.
type pastPod struct {
	*application
	index, generation int
	// stored has the application's series with the target's labels.
	stored []labels.Labels
}

// podsOf returns the pods of the i-th node at the start of the history.
func (h scrapeHistory) podsOf(node int) []*pastPod {
	var pods []*pastPod
	for i := range h.pods {
		p := &pastPod{index: node*h.pods + i}
		p.start(h.shape)
		pods = append(pods, p)
	}
	return pods
}

func (p *pastPod) start(s shape) {
	p.application = newApplication(s, p.index, p.generation)
	p.stored = nil
	for _, series := range p.series {
		b := labels.NewBuilder(p.target)
		series.Range(func(l labels.Label) { b.Set(l.Name, l.Value) })
		p.stored = append(p.stored, b.Labels())
	}
}

// appendScrape appends the samples at a time in Unix seconds, after the stale markers of a pod that is replaced then.
func (p *pastPod) appendScrape(samples []labelled.Sample, at int64) []labelled.Sample {
	// The factor is prime, so the replacements spread over the lifetime.
	offset := int64(p.index) * 37 * scrapeSeconds
	if (at+offset)%pastPodLifetime == 0 {
		for _, series := range p.stored {
			samples = append(samples, labelled.Sample{Labels: series, T: 1000 * at, V: aggregate.Stale(0).V})
		}
		p.generation++
		p.start(p.shape)
	}
	p.advance()
	for i, series := range p.stored {
		samples = append(samples, labelled.Sample{Labels: series, T: 1000 * at, V: p.values[i]})
	}
	return samples
}

// storeHistory writes the same samples to the disks of all nodes and to a new Prometheus, which it returns.
func (c *cluster) storeHistory(ctx context.Context, h scrapeHistory) (*store, error) {
	config := filepath.Join(c.dir, "prometheus.yml")
	if err := os.WriteFile(config, nil, 0o600); err != nil {
		return nil, err
	}
	spec := c.storeSpec(prometheusServer)
	spec.args = append(c.prometheusFlags(spec, config), "--web.enable-remote-write-receiver")
	server := &store{peer: prometheusServer, url: "http://" + hostPort(spec.addr, apiPort)}
	if err := server.start(ctx, c, spec); err != nil {
		return nil, err
	}
	c.log.Info("writing a day of scraped samples", "nodes", c.nodes, "pods", h.pods)
	var g errgroup.Group
	g.SetLimit(3)
	g.Go(func() error { return c.sendHistory(ctx, h, server) })
	for i := range c.nodes {
		g.Go(func() error {
			return c.withDisk(fmt.Sprint("node-", i+1), func(d disk) error { return c.writeHistory(ctx, h, i, d) })
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	c.log.Info("restarting Prometheus")
	return server, server.restart(ctx, c)
}

func (c *cluster) seriesDir(node string) string { return filepath.Join(c.dataDir(node), "series") }

// writeHistory writes the blocks of the i-th node, with the agent's own code.
func (c *cluster) writeHistory(ctx context.Context, h scrapeHistory, i int, d disk) (err error) {
	const budget = 1 << 30 // bytes; no block may be evicted
	files := filestore.Open(filestore.Config{
		Dir: c.seriesDir(d.node), Node: d.node, Ring: d.ring, Budget: budget, Retention: pastRetention, Kind: filestore.KindSeries,
	}, slog.New(slog.DiscardHandler))
	defer func() { err = errors.Join(err, files.Close()) }()
	pods := h.podsOf(i)
	var samples []labelled.Sample
	for from := h.From; from < h.To; from += model.BlockSeconds {
		var id filestore.ID
		id.Kind, id.Seq, id.From, id.To = filestore.KindSeries, uint64(from), from, from+model.BlockSeconds
		var b block.Builder
		for at := id.From; at < id.To; at += scrapeSeconds {
			scraped := period.Period{From: at, To: at + scrapeSeconds}
			b.Add(&labelled.Batch{Source: labelled.Scrape, Period: scraped}, h.From)
			samples = samples[:0]
			for _, p := range pods {
				samples = p.appendScrape(samples, at)
			}
			if rest := b.AddScraped(samples, scraped, h.From); len(rest) > 0 {
				return fmt.Errorf("a block of %s is full", d.node)
			}
		}
		payload, err := b.Encode()
		if err != nil {
			return err
		}
		if err := files.Put(ctx, id, payload); err != nil {
			return err
		}
	}
	return nil
}

// sendHistory sends the samples of all nodes by remote write, one block after another.
func (c *cluster) sendHistory(ctx context.Context, h scrapeHistory, server *store) error {
	writer := &copier{client: &http.Client{}}
	defer writer.client.CloseIdleConnections()
	var nodes [][]*pastPod
	for i := range c.nodes {
		nodes = append(nodes, h.podsOf(i))
	}
	for from := h.From; from < h.To; from += model.BlockSeconds {
		var g errgroup.Group
		g.SetLimit(2)
		for _, pods := range nodes {
			g.Go(func() error {
				request, err := writeRequest(pods, from).Marshal()
				if err != nil {
					return err
				}
				_, err = writer.post(ctx, server.url+"/api/v1/write", s2.EncodeSnappy(nil, request))
				return err
			})
		}
		if err := g.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// writeRequest returns the samples of the block that begins at a time in Unix seconds.
func writeRequest(pods []*pastPod, from int64) *prompb.WriteRequest {
	request := &prompb.WriteRequest{}
	positions := map[labels.Labels]int{}
	var samples []labelled.Sample
	for _, p := range pods {
		for at := from; at < from+model.BlockSeconds; at += scrapeSeconds {
			samples = p.appendScrape(samples[:0], at)
			for _, sample := range samples {
				i, known := positions[sample.Labels]
				if !known {
					i = len(request.Timeseries)
					positions[sample.Labels] = i
					request.Timeseries = append(request.Timeseries, prompb.TimeSeries{
						Labels: prompb.FromLabels(sample.Labels, nil), Samples: make([]prompb.Sample, 0, model.BlockSeconds/scrapeSeconds),
					})
				}
				series := &request.Timeseries[i]
				series.Samples = append(series.Samples, prompb.Sample{Timestamp: sample.T, Value: sample.V})
			}
		}
	}
	return request
}

// measureScrapingDisk compares the closed blocks of a day with the targets of [bench.measureScraping].
func (b *bench) measureScrapingDisk(ctx context.Context) error {
	return b.withCluster(ctx, size{nodes: 1, pods: 30, realAgents: 1}, func(ctx context.Context, c *cluster) error {
		h := newScrapeHistory(largePod, scrapedPods)
		server, err := c.storeHistory(ctx, h)
		if err != nil {
			return err
		}
		theirs, err := blocksPerDay(c.dataDir(server.pod.name))
		if err != nil {
			return err
		}
		ours, err := diskUsage(c.seriesDir("node-1"))
		if err != nil {
			return err
		}
		row := ratioRow("closed blocks, MiB a day", theirs, mibPerDay(ours, h.To-h.From))
		b.report.addTable([]string{"20,000 scraped series", "Prometheus", "agent", "ratio"}, [][]string{row})
		return nil
	})
}

// blocksPerDay returns the size of the blocks in a Prometheus' directory, in MiB for each day that they cover.
func blocksPerDay(dir string) (float64, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*", "meta.json"))
	if err != nil {
		return 0, err
	}
	if len(files) == 0 {
		return 0, fmt.Errorf("%s has no blocks", dir)
	}
	var total, seconds int64
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return 0, err
		}
		var meta struct{ MinTime, MaxTime int64 } // Unix milliseconds
		if err := json.Unmarshal(text, &meta); err != nil {
			return 0, err
		}
		size, err := diskUsage(filepath.Dir(file))
		if err != nil {
			return 0, err
		}
		total += size
		seconds += (meta.MaxTime - meta.MinTime) / 1000
	}
	return mibPerDay(total, seconds), nil
}

func mibPerDay(bytes, seconds int64) float64 {
	return float64(bytes) / (1 << 20) * (24 * time.Hour).Seconds() / float64(seconds)
}
