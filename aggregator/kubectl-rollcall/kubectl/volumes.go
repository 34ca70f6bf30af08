package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxVolumes is the most that the API returns.
const maxVolumes = 1000

// newVolumes returns the command that lists claims and file systems.
func newVolumes(o *options) *cobra.Command {
	p := period{since: time.Minute}
	var node string
	var limit uint
	var all bool
	c := &cobra.Command{Use: "volumes", Aliases: []string{"volume", "pvc"}, Short: "List how full volumes are, and when they will be full", Args: cobra.NoArgs,
		Long: "List mounted persistent volume claims and the file systems of nodes, the fullest\n" +
			"first. GROWTH and FULL AT are set if the usage has grown steadily. Without -n,\nthe list covers the cluster.",
		Example: "  kubectl rollcall volumes -n data\n  kubectl rollcall volumes --node node-1 --at 03:12",
		RunE: func(c *cobra.Command, _ []string) error {
			if err := p.parse(o.now()); err != nil {
				return err
			}
			if limit == 0 || limit > maxVolumes {
				return fmt.Errorf("--limit %d: must be from 1 to %d", limit, maxVolumes)
			}
			namespace := o.selectedNamespace(all)
			q := p.query("node", withoutKind(state.KindNode, node), "limit", fmt.Sprint(limit))
			q.Del("window")
			return o.showPeriod(c.Context(), &p, func(ctx context.Context, c *client.Client) (report, error) {
				resp, err := c.Get(ctx, below("volume", namespace), q)
				if err != nil {
					return nil, err
				}
				covered := coverage{history: resp.Coverage}
				r := &volumeReport{VolumeList: apiv1.VolumeList{Volumes: resp.Volumes, Total: resp.Total}, verdict: covered.verdict(), coverage: covered, now: o.now()}
				if resp.Total == 0 && node != "" && namespace == "" {
					return remarked{r, "Check the name of the node, and that it was running at that time."}, nil
				}
				if resp.Total == 0 {
					return checkNamespace(ctx, c, namespace, r), nil
				}
				return r, nil
			})
		}}
	fs := c.Flags()
	fs.StringVar(&p.at, "at", "", "a time instead of now, such as 03:12 or 2h ago")
	fs.StringVar(&node, "node", "", "list only the volumes of this node")
	complete(c, "node", o.completeNodes)
	fs.UintVar(&limit, "limit", 100, "the most volumes to list")
	fs.BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster, as without -n")
	return c
}

// A volumeReport lists the fullest volumes.
type volumeReport struct {
	apiv1.VolumeList
	verdict

	coverage coverage
	now      time.Time
}

func (r *volumeReport) tables() []table {
	t := table{columns: []column{
		{title: "NAMESPACE"}, {title: "VOLUME"}, {title: "USED"}, {title: "FREE", rank: 2}, {title: "SIZE", rank: 4}, {title: "INODES", rank: 1},
		{title: "GROWTH", rank: 3}, {title: "FULL AT"},
	}}
	share := func(v float64) string { return fmt.Sprintf("%.0f%%", 100*v) }
	for _, v := range r.Volumes {
		name, inodes, perHour, fullAt := reference(state.KindClaim, v.Name), "-", "-", "-"
		if v.Namespace == "" {
			name = reference(state.KindNode, v.Node) + " " + v.Name
		}
		if v.InodesUsed > 0 {
			inodes = share(v.InodesUsed)
		}
		if v.Growth != nil {
			perHour, fullAt = obs.Bytes(int64(v.Growth.PerHour))+"/h", estimate(v.Growth.FullAt, r.now)
		}
		if g := v.InodeGrowth; g != nil && (v.Growth == nil || g.FullAt < v.Growth.FullAt) {
			fullAt = estimate(g.FullAt, r.now) + " (inodes)"
		}
		t.rows = append(t.rows, []string{cmp.Or(v.Namespace, "-"), name, share(v.Used), obs.Bytes(int64(v.Available)), obs.Bytes(int64(v.Capacity)), inodes, perHour, fullAt})
	}
	return []table{t}
}

func (r *volumeReport) remarks() (lines []string) {
	switch {
	case r.Total > len(r.Volumes):
		lines = append(lines, fmt.Sprintf("Only the fullest %d of %d volumes are listed; see --limit.", len(r.Volumes), r.Total))
	case r.Total == 0:
		lines = append(lines, "No volumes are known. Kubelets report only mounted claims whose driver has statistics.")
	}
	return append(lines, r.coverage.remarks(r.now.Location())...)
}

func (r *volumeReport) records() [][]string {
	rows := [][]string{{"namespace", "node", "name", "capacity", "available", "used", "inodesUsed", "growthPerHour", "fullAt", "inodesPerHour", "inodesFullAt"}}
	growthCells := func(g *growth.Growth) []string {
		if g == nil {
			return []string{"", ""}
		}
		return []string{strconv.FormatFloat(g.PerHour, 'f', 0, 64), unix(g.FullAt)}
	}
	for _, v := range r.Volumes {
		row := []string{v.Namespace, v.Node, v.Name, fmt.Sprint(v.Capacity), fmt.Sprint(v.Available), fmt.Sprintf("%.4f", v.Used), fmt.Sprintf("%.4f", v.InodesUsed)}
		rows = append(rows, slices.Concat(row, growthCells(v.Growth), growthCells(v.InodeGrowth)))
	}
	return rows
}
