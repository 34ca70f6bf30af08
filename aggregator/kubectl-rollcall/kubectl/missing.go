package kubectl

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// newMissing returns the command that lists the nodes that do not respond.
func newMissing(o *options) *cobra.Command {
	return &cobra.Command{Use: "missing", Short: "List the nodes that do not respond, with the reasons", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				resp, err := c.Get(ctx, "node", url.Values{"latest": {"true"}})
				if err != nil {
					return nil, err
				}
				return &missing{Expected: resp.Coverage.Expected, Missing: resp.Coverage.Missing, Unsupported: resp.Coverage.Unsupported, NotListed: resp.Coverage.NotListed, coverage: resp.Coverage}, nil
			})
		}}
}

// missing is a report of the nodes that are missing from a result.
type missing struct {
	Expected    int                  `json:"expected"`
	Missing     []client.Missing     `json:"missing"`
	NotListed   map[string]int       `json:"notListed,omitempty"`
	Unsupported []client.Unsupported `json:"unsupported,omitempty"`

	coverage client.Coverage
}

func (m *missing) remarks() []string { return tableRemarks(m.coverage) }

func (m *missing) tables() []table {
	var rows [][]string
	for _, n := range m.Missing {
		age := "-"
		if n.AgeSeconds > 0 {
			age = obs.Duration(time.Duration(n.AgeSeconds)*time.Second) + " older"
		}
		rows = append(rows, []string{n.Node, n.Outcome, age, n.Error})
	}
	for _, n := range m.Unsupported {
		rows = append(rows, []string{n.Node, "unsupported", "-", n.Reason})
	}
	return []table{{columns: []column{{title: "NODE"}, {title: "OUTCOME"}, {title: "LAST VALUES"}, {title: "REASON", text: true}}, rows: rows}}
}

func (m *missing) records() [][]string {
	rows := [][]string{{"node", "outcome", "ageSeconds", "error"}}
	for _, n := range m.Missing {
		rows = append(rows, []string{n.Node, n.Outcome, fmt.Sprint(n.AgeSeconds), n.Error})
	}
	return rows
}

// newWhy returns the command that diagnoses a node.
func newWhy(o *options) *cobra.Command {
	return &cobra.Command{Use: "why NODE", Short: "Show why a node's agent fails, and how to fix it", Args: one("node"), ValidArgsFunction: o.completeNodes,
		Long: "Show why a node's agent fails, and how to fix it, based on its response to a\nquery and on its debug pages.",
		RunE: func(c *cobra.Command, args []string) error {
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				return diagnose(ctx, c, withoutKind(state.KindNode, args[0]))
			})
		}}
}

// A diagnosis is a report of a node's problems.
type diagnosis struct {
	Node     string   `json:"node"`
	Problems []string `json:"problems"`

	// omitted explains why the agent's own diagnosis is not included.
	omitted string
}

func diagnose(ctx context.Context, c *client.Client, node string) (report, error) {
	resp, err := c.Get(ctx, "node/"+url.PathEscape(node), url.Values{"latest": {"true"}})
	if err != nil {
		return nil, err
	}
	d := &diagnosis{Node: node, Problems: []string{}}
	for _, m := range append(resp.Coverage.Missing, resp.Coverage.Behind...) {
		d.Problems = append(d.Problems, strings.TrimPrefix(m.String(), node+": "))
	}
	if c.Debug == "" {
		d.omitted = "The agent's own view is not included: that requires the permission to forward ports, or --debug-server."
		return d, nil
	}
	problems, err := c.Problems(ctx, node)
	if refused := (*client.Error)(nil); errors.As(err, &refused) {
		if len(d.Problems) == 0 {
			d.Problems = append(d.Problems, refused.Message)
		}
		d.omitted = "Its agent cannot be queried for details."
	} else if err != nil {
		return nil, err
	}
	d.Problems = append(d.Problems, problems...)
	return d, nil
}

func (d *diagnosis) remarks() []string {
	var lines []string
	if len(d.Problems) == 0 {
		lines = append(lines, "The agent of "+d.Node+" is healthy. For the node itself, see: kubectl rollcall problems")
	}
	if d.omitted != "" {
		lines = append(lines, d.omitted)
	}
	return lines
}

func (d *diagnosis) tables() []table {
	t := table{columns: []column{{title: "PROBLEMS OF " + printable(d.Node), text: true}}}
	for _, p := range d.Problems {
		t.rows = append(t.rows, []string{p})
	}
	return []table{t}
}

func (d *diagnosis) records() [][]string {
	rows := [][]string{{"node", "problem"}}
	for _, p := range d.Problems {
		rows = append(rows, []string{d.Node, p})
	}
	return rows
}
