package kubelet

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	statsapi "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// The judge says what a document means by Kubernetes' own types and the rules
// in Decode's comments, with none of Decode's code.

type judgedEntity struct {
	start  int64
	values map[model.Metric]uint64
}

// A verdict holds entities by "node", `pod "NAMESPACE" "NAME" "UID"` and
// `pod "NAMESPACE" "NAME" "UID" container "NAME"`.
type verdict map[string]judgedEntity

func judge(body []byte) (verdict, error) {
	var summary statsapi.Summary
	if err := json.Unmarshal(body, &summary); err != nil {
		return nil, err
	}
	v := verdict{}
	node := &summary.Node
	e := judgeCommon(node.StartTime, node.CPU, node.Memory, node.IO, node.Swap)
	e.network(hardwareOf(node.Network))
	known := usedInterfaces(node.Network)
	known = known[:min(len(known), maxNodeInterfaces)]
	if fs := node.Fs; fs != nil {
		e.filesystem(fs, model.RootFS, model.FSCapacity, model.FSAvailable)
		e.bytes(model.FSInodes, fs.Inodes)
		e.bytes(model.FSInodesFree, fs.InodesFree)
	}
	if node.Runtime != nil && node.Runtime.ImageFs != nil {
		e.filesystem(node.Runtime.ImageFs, model.ImageFS, model.ImageFSCapacity, model.ImageFSAvailable)
	}
	v.put("node", e)

	best := map[string]string{}
	lives := map[statsapi.PodReference]string{} // of each, and without UID of that which lives most
	for i := range summary.Pods {
		pod := &summary.Pods[i]
		v.putVolumes(pod.VolumeStats)
		ref := pod.PodRef
		if !judgeName(ref.Namespace) || !judgeName(ref.Name) || !judgeName(ref.UID) {
			continue
		}
		key := fmt.Sprintf("pod %q %q %q", ref.Namespace, ref.Name, ref.UID)
		e := judgeCommon(pod.StartTime, pod.CPU, pod.Memory, pod.IO, pod.Swap)
		shared := 0
		for _, name := range usedInterfaces(pod.Network) {
			if slices.Contains(known, name) {
				shared++
			}
		}
		if shared <= len(known)/2 { // else it is the node's network
			e.network(pod.Network)
		}
		e.bytes(model.Ephemeral, usedBytes(pod.EphemeralStorage))
		entities := verdict{}
		life := entities.putContainers(key, pod.Containers)
		if life == "" {
			life = e.life()
		}
		entities.put(key, e)
		rank := life + fmt.Sprintf("%020d", e.start)
		for _, k := range slices.Sorted(maps.Keys(entities)) {
			rank += entities[k].rank(k)
		}
		if rank <= best[key] {
			continue
		}
		best[key] = rank
		anyUID := statsapi.PodReference{Namespace: ref.Namespace, Name: ref.Name}
		lives[ref], lives[anyUID] = life, max(lives[anyUID], life)
		v.drop(key)
		maps.Copy(v, entities)
	}
	for ref, life := range lives {
		if life < lives[statsapi.PodReference{Namespace: ref.Namespace, Name: ref.Name}] {
			v.drop(fmt.Sprintf("pod %q %q %q", ref.Namespace, ref.Name, ref.UID))
		}
	}
	return v.withoutPressure(), nil
}

// putVolumes puts the volumes of claims, as "volume NAMESPACE NAME", and of several with
// one name the greatest.
func (v verdict) putVolumes(volumes []statsapi.VolumeStats) {
	for i := range volumes {
		ref := volumes[i].PVCRef
		if ref == nil || !judgeName(ref.Namespace) || !judgeName(ref.Name) {
			continue
		}
		e := judgedEntity{values: map[model.Metric]uint64{}}
		e.filesystem(&volumes[i].FsStats, model.FSUsed, model.FSCapacity, model.FSAvailable)
		e.bytes(model.FSInodes, volumes[i].Inodes)
		e.bytes(model.FSInodesFree, volumes[i].InodesFree)
		e.bytes(model.FSInodesUsed, volumes[i].InodesUsed)
		key := fmt.Sprintf("volume %q %q", ref.Namespace, ref.Name)
		if had, ok := v[key]; len(e.values) > 0 && (!ok || e.rank("") > had.rank("")) {
			v[key] = e
		}
	}
}

func (e *judgedEntity) filesystem(fs *statsapi.FsStats, used, capacity, available model.Metric) {
	e.bytes(used, fs.UsedBytes)
	e.bytes(capacity, fs.CapacityBytes)
	e.bytes(available, fs.AvailableBytes)
}

// drop leaves out a pod.
func (v verdict) drop(pod string) {
	maps.DeleteFunc(v, func(k string, _ judgedEntity) bool { return k == pod || strings.HasPrefix(k, pod+" container ") })
}

// withoutPressure leaves out pressure if all of it is 0.
func (v verdict) withoutPressure() verdict {
	left := verdict{}
	for key, e := range v {
		without := judgedEntity{start: e.start, values: maps.Clone(e.values)}
		for m := model.PSICPUSome; m <= model.PSIIOFull; m++ {
			if e.values[m] > 0 {
				return v
			}
			delete(without.values, m)
		}
		if _, timed := e.values[model.Measured]; len(without.values) > 1 || len(without.values) == 1 && !timed {
			left[key] = without
		}
	}
	return left
}

// putContainers returns the life of the one that lives most, "" without any.
func (v verdict) putContainers(pod string, containers []statsapi.ContainerStats) (life string) {
	best := map[string]string{}
	lives := map[string]string{}
	for i := range containers {
		c := &containers[i]
		e := judgeCommon(c.StartTime, c.CPU, c.Memory, c.IO, c.Swap)
		e.bytes(model.RootFS, usedBytes(c.Rootfs))
		e.bytes(model.Logs, usedBytes(c.Logs))
		if rank := e.life() + e.rank(""); judgeName(c.Name) && rank > best[c.Name] {
			best[c.Name], lives[c.Name] = rank, e.life()
			key := fmt.Sprintf("%s container %q", pod, c.Name)
			delete(v, key)
			v.put(key, e)
		}
	}
	for _, l := range lives {
		life = max(life, l)
	}
	return life
}

// life is how surely something runs there.
func (e judgedEntity) life() string {
	if e.values[model.CPU]+e.values[model.RSS] > 0 {
		return "2"
	} else if e.values[model.WorkingSet] > 0 {
		return "1"
	}
	return "0"
}

// rank orders like the numbers in it.
func (e judgedEntity) rank(name string) string {
	rank, present := fmt.Sprintf("%020d%s\x00", e.start, name), 0
	for m := range model.NumMetrics {
		x, ok := e.values[m]
		rank += fmt.Sprintf("%020d", x)
		if ok {
			present |= 1 << m
		}
	}
	return rank + fmt.Sprintf("%010d", present)
}

func (v verdict) put(key string, e judgedEntity) {
	if _, ok := e.values[model.CPU]; ok && e.life() == "0" && key != "node" {
		return // it has ended
	}
	for m := range e.values {
		if m != model.Measured {
			v[key] = e
			return
		}
	}
}

func judgeCommon(start metav1.Time, cpu *statsapi.CPUStats, memory *statsapi.MemoryStats, io *statsapi.IOStats, swap *statsapi.SwapStats) judgedEntity {
	e := judgedEntity{start: judgeTime(start), values: map[model.Metric]uint64{}}
	if memory != nil {
		e.measured(memory.Time)
		e.bytes(model.WorkingSet, memory.WorkingSetBytes)
		e.bytes(model.Usage, memory.UsageBytes)
		e.bytes(model.RSS, memory.RSSBytes)
		e.psi(model.PSIMemorySome, model.PSIMemoryFull, memory.PSI)
	}
	if cpu != nil {
		e.measured(cpu.Time)
		e.number(model.CPU, cpu.UsageNanoCores, 1e15)
		e.number(model.CPUTotal, cpu.UsageCoreNanoSeconds, 1<<64-1)
		e.psi(model.PSICPUSome, model.PSICPUFull, cpu.PSI)
	}
	if io != nil {
		e.psi(model.PSIIOSome, model.PSIIOFull, io.PSI)
	}
	if swap != nil {
		e.bytes(model.Swap, swap.SwapUsageBytes)
	}
	return e
}

func (e *judgedEntity) number(m model.Metric, x *uint64, limit uint64) {
	if x != nil && *x <= limit {
		e.values[m] = *x
	}
}

func (e *judgedEntity) bytes(m model.Metric, x *uint64) { e.number(m, x, 1<<60) }

func (e *judgedEntity) measured(t metav1.Time) {
	if t.Unix() > 0 {
		e.values[model.Measured] = uint64(t.Unix())
	}
}

func (e *judgedEntity) psi(some, full model.Metric, psi *statsapi.PSIStats) {
	if psi != nil {
		e.values[some], e.values[full] = psi.Some.Total, psi.Full.Total
	}
}

func (e *judgedEntity) network(n *statsapi.NetworkStats) {
	switch {
	case n == nil:
	case n.RxBytes != nil || n.TxBytes != nil:
		e.number(model.NetworkRx, n.RxBytes, 1<<64-1)
		e.number(model.NetworkTx, n.TxBytes, 1<<64-1)
		e.number(model.NetworkRxErrors, n.RxErrors, 1<<64-1)
		e.number(model.NetworkTxErrors, n.TxErrors, 1<<64-1)
	default:
		for _, m := range []model.Metric{model.NetworkRx, model.NetworkTx, model.NetworkRxErrors, model.NetworkTxErrors} {
			e.sum(m, n.Interfaces)
		}
	}
}

var (
	hardwareNames = regexp.MustCompile(`^(en[0-9A-Za-hj-z]|(eth|em|ib|wl|ww)[0-9A-Za-z]|p[0-9])[0-9A-Za-z]*$`)
	softwareNames = regexp.MustCompile(`(?s)^((antrea|bond|br|cbr|cilium|cni|datapath|dummy|flannel|genev|gre|gretap|ifb|ip|kube|macvtap|nodelocaldns|ovn|ovs|` +
		`podman|sit|tap|team|tun|tunl|virbr|vlan|vnet|vxlan|weave|wg|wireguard)([^a-z].*)?|(azv|cali|eni|gke|lxc|Hyper-V Virtual ).*|.*\..*)$`)
)

// hardwareOf leaves the hardware among the interfaces, if any of it is in use, else what
// may be hardware.
func hardwareOf(n *statsapi.NetworkStats) *statsapi.NetworkStats {
	if n == nil {
		return nil
	}
	for _, other := range []func(string) bool{
		func(name string) bool { return !hardwareNames.MatchString(name) },
		func(name string) bool {
			return name == "lo" || hardwareNames.MatchString(name) || softwareNames.MatchString(name)
		},
	} {
		left := *n
		left.Interfaces = slices.DeleteFunc(slices.Clone(n.Interfaces), func(i statsapi.InterfaceStats) bool { return other(i.Name) })
		if slices.ContainsFunc(left.Interfaces, inUse) {
			return &left
		}
	}
	return n
}

func inUse(i statsapi.InterfaceStats) bool {
	return i.RxBytes != nil && *i.RxBytes > 0 || i.TxBytes != nil && *i.TxBytes > 0
}

// usedInterfaces are the names of the interfaces with traffic, but for eth0.
func usedInterfaces(n *statsapi.NetworkStats) (names []string) {
	if n != nil {
		for _, i := range n.Interfaces {
			if inUse(i) && i.Name != "lo" && i.Name != "eth0" {
				names = append(names, i.Name)
			}
		}
	}
	return names
}

func (e *judgedEntity) sum(m model.Metric, interfaces []statsapi.InterfaceStats) {
	var sum uint64
	reported := false
	for _, i := range interfaces {
		x := map[model.Metric]*uint64{
			model.NetworkRx: i.RxBytes, model.NetworkTx: i.TxBytes, model.NetworkRxErrors: i.RxErrors, model.NetworkTxErrors: i.TxErrors,
		}[m]
		if i.Name == "lo" || x == nil {
			continue
		}
		if sum+*x < sum {
			return
		}
		sum, reported = sum+*x, true
	}
	if reported {
		e.values[m] = sum
	}
}

func usedBytes(fs *statsapi.FsStats) *uint64 {
	if fs == nil {
		return nil
	}
	return fs.UsedBytes
}

func judgeTime(t metav1.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(0, t.Unix())
}

func judgeName(name string) bool {
	return name != "" && len(name) <= 253 && !strings.ContainsFunc(name, func(r rune) bool { return r == '/' || unicode.IsControl(r) })
}
