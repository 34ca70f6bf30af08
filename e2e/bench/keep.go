package main

import (
	"context"
	"fmt"
	"io"
	"strings"
)

// keepCluster runs the cluster of the alerts without an aggregator until ctx is done. It prints a shell script that runs one.
func (b *bench) keepCluster(ctx context.Context, out io.Writer) error {
	return b.withCluster(ctx, b.alertsSize(b.keepNodes), func(ctx context.Context, c *cluster) error {
		spec, err := c.tenantsAggregator("aggregator", alertFlags...)
		if err != nil {
			return err
		}
		words := []string{`"${AGGREGATOR:-` + spec.program + `}"`}
		for _, arg := range spec.args {
			words = append(words, "'"+arg+"'")
		}
		// In a container, an aggregator sets GOMEMLIMIT to nine tenths of the limit.
		_, err = fmt.Fprintf(out, "# page:  http://%s/\n# debug: http://%s/debug/\nexport %s GOMEMLIMIT=${GOMEMLIMIT:-%d}\nexec %s \"$@\"\n",
			hostPort(spec.addr, apiPort), hostPort(spec.addr, debugPort), advisedGC, spec.memoryLimit/10*9, strings.Join(words, " "))
		if err != nil {
			return err
		}
		c.log.Info("the cluster runs until it is interrupted", "nodes", c.nodes)
		// A node that left before any aggregator has placed its copies would be lost.
		for sleep(ctx, churnInterval/4) == nil {
			if c.copies == 0 || c.checkCopies(ctx, spec.addr) == nil {
				c.churn(ctx)
				<-ctx.Done()
			}
		}
		return nil
	})
}
