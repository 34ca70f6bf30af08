package web

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chromedp/chromedp/kb"
)

const (
	firstRow    = `main tbody tr a`
	memoryChart = `.breakdown .chart:last-child`
)

// comparePods compares the table of pods with the kubelets' values in the page's period.
func comparePods(b *tab, s *story, keep func(namespace, pod, node string) bool) {
	b.t.Helper()
	from, to := b.period()
	from -= from % resolution // a query with steps begins with a whole step
	rows, memory := b.rows(), s.usage("memory", from, to, keep)
	if len(memory) == 0 || len(rows) != len(memory) {
		b.t.Errorf("the table has %d pods, want %d", len(rows), len(memory))
	}
	for pod, used := range memory {
		b.memory("the peak memory of "+pod, rows[pod]["memoryPeak"], slices.Max(used))
		b.memory("the mean memory of "+pod, rows[pod]["memoryMean"], mean(used))
	}
	for pod, used := range s.usage("cpu", from, to, keep) {
		b.cpu("the peak CPU of "+pod, rows[pod]["cpuPeak"], slices.Max(used))
	}
}

// selectSpike drags over a spike in the memory chart of the last hour.
func (u *user) selectSpike(spike incident) {
	u.t.Helper()
	share := func(second int64) float64 { return 1 - time.Since(time.Unix(second, 0)).Hours() }
	// The margins also cover the width of the axis labels.
	u.selectPeriod(memoryChart+" canvas", share(spike.From-300), share(spike.To+600))
}

func testSpike(b *tab, s *story) {
	spike := s.incident("spike")
	u := visit(b, s.page)
	u.selectSpike(spike)
	if from, to := b.period(); from > spike.At || to < spike.To {
		b.t.Fatalf("selected %s to %s, which lacks the spike", clock(from), clock(to))
	}
	await(b, text(firstRow), spike.Namespace)
	u.follow(firstRow, spike.Namespace)
	await(b, text(firstRow), spike.Pod)
	await(b, text(memoryChart+" .legend a"), spike.Pod)
	b.shows(memoryChart+" .legend", "others")
	comparePods(b, s, func(namespace, _, _ string) bool { return namespace == spike.Namespace })

	from, to := b.period()
	used := s.usage("memory", from-from%resolution, to, func(_, pod, _ string) bool { return pod == spike.Pod })[spike.Pod]
	b.memory("the change", b.rows()[spike.Pod]["memoryChange"], slices.Max(used)-slices.Min(used))
}

func testNight(b *tab, s *story) {
	died := s.incident("node_died")
	u := visit(b, s.page)
	u.goTo(died.typed())
	if from, to := b.period(); from != died.At-900 || to > died.At+900 || to < died.To {
		b.t.Errorf("the period is %s to %s, want 30 minutes around %s", clock(from), clock(to), clock(died.At))
	}
	b.shows(".timeline li[aria-current]", clock(died.At), died.Node, "SystemOOM", died.Container)
	for kind, want := range map[string]string{"node_lost": died.Node, "eviction": died.Node, "node_added": died.Replacement} {
		b.shows(".timeline li[data-type="+kind+"]", want)
		await(b, `document.querySelectorAll(".breakdown .marks a[data-type=`+kind+`]").length`, 2) // one on each chart
	}
	b.shows(".timeline li[data-type=node_deleted]", clock(died.To), died.Node)
	await(b, text(firstRow), died.Namespace)
	await(b, status, "complete")

	for name, kind := range map[string]string{"leak": "oom_kill", "rollout": "rollout"} {
		i := s.incident(name)
		visit(b, s.page).goTo(i.typed())
		b.shows(".timeline li[data-type="+kind+"]", clock(i.At), i.Namespace+"/"+i.Workload.Name)
		await(b, `document.querySelectorAll(".breakdown .marks a[data-type=`+kind+`]").length`, 2)
	}
}

func testDeadNode(b *tab, s *story) {
	died := s.incident("node_died")
	u := visit(b, s.page)
	u.goTo(died.typed())
	u.follow(".timeline li[data-type=node_lost] a", died.Node)
	b.shows("h1", died.Node, "gone from the cluster")
	b.shows(".fate", "This node was lost at", clock(died.To), "Its last sample is from", clock(died.At))
	b.shows(".timeline", "SystemOOM", "victim process: "+died.Container, "evicted")
	await(b, text(firstRow), died.Pod)
	await(b, text(memoryChart+" .legend a"), died.Pod)
	await(b, status, "complete")
	comparePods(b, s, func(_, _, node string) bool { return node == died.Node })
}

func testProblems(b *tab, s *story) {
	u := visit(b, s.page)
	await(b, `document.querySelector("main .overview").nextElementSibling.id`, "problems")
	await(b, text("#problems h2")+`.startsWith("12 problems now")`, true)
	b.showProblemDetails()
	for name, kind := range map[string]string{"crash_loop": "crash_loop", "leak": "oom_kill", "pending": "pending", "near_limit": "near_memory_limit"} {
		i := s.incident(name)
		b.shows("#problems li[data-type="+kind+"]", i.Namespace+"/"+i.Pod)
	}
	b.shows("#problems li[data-type=oom_kill]", time.Unix(s.incident("leak").At, 0).Format("15:04"))
	b.shows("#problems li[data-type=pending]", "Insufficient cpu")
	b.shows("#problems li[data-type=volume_full]", s.incident("volume_full").Claim, "96 %")

	hot := s.incident("hot_node")
	u.follow("#problems li[data-type=node_hot] a", hot.Node)
	u.click(`main [data-column=cpu]`, "")
	await(b, text(firstRow), hot.Pod)
}

func testAlerts(b *tab, s *story) {
	u := visit(b, s.page)
	b.shows("#problems li[data-type=crash_loop]", "ContainerCrashLooping")
	u.follow("#problems > p a", "Alerts")
	b.shows("#alerts li", "ContainerCrashLooping", s.incident("crash_loop").Pod, "kubectl logs")
	u.click("#alerts li summary", "")
	await(b, `document.querySelectorAll("#alerts dl a").length`, 1) // the annotation link
	b.shows("#alerts dl", "severity", "critical")
	u.find("#alerts .legend", s.incident("crash_loop").Container)
	b.shows("#alerts .command", "silence set pod/"+s.incident("crash_loop").Pod+" -n shop --alert=ContainerCrashLooping")
	b.shows("#alerts li", "This silences every ContainerCrashLooping of the pod", "all its containers")
	await(b, text("#alerts ol")+`.includes("Watchdog")`, false) // The home page does not count it.
	b.shows("#alert-history", "fired in this time range", "to now")
	b.pictures("alerts")

	died := s.incident("node_died")
	night := "/#/node/" + died.Node + died.around()
	u = visit(b, s.page+night)
	b.shows("#alert-history", "fired in this time range", "NodeNotReady")
	await(b, text("#alert-history")+`.includes("incomplete")`, false)
	b.pictures("alert-history")
	u.follow("#alert-history a", "NodeNotReady")
	b.shows("#evidence .legend", "unknown")

	// Without a record, the page offers to replay the rules.
	u = visit(b, s.replacing(`"enabled":true`, `"enabled":false`)+night)
	defer b.open("about:blank")
	b.shows("#alert-history", "Alerts are off")
	u.click("#alert-history button", "Replay")
	u.find("#alert-history h2", "would have fired")
	b.shows("#alert-history", "NodeNotReady")
}

func testThrottled(b *tab, s *story) {
	slow := s.incident("throttled")
	u := visit(b, s.page)
	b.showProblemDetails()
	b.shows("#problems li[data-type=throttled]", "% of its CPU periods", "limit of 200m")
	u.follow("#problems li[data-type=throttled] a", slow.Pod)
	b.shows(".collected", "CPU throttling", slow.Container, "Disk I/O", "written")
	await(b, `Math.abs(parseFloat(document.querySelector(".collected .legend b").innerText) - 80) < 5`, true)
	await(b, status, "complete")

	visit(b, s.page+slow.workloadPath()+"?range=6h")
	b.shows(".collected", "CPU throttling", slow.Pod)
	b.shows("#recommendation", "was throttled in", "its CPU request is not lowered")

	visit(b, s.page+"/#/node/"+slow.Node)
	b.shows(".collected", "Disk I/O", "written", "vda")
}

// revisions returns the cells of a row in the table of revisions, oldest first.
func revisions(b *tab, title string) []string {
	b.t.Helper()
	cells := eval[[]string](b, fmt.Sprintf(`[...[...document.querySelectorAll("#revisions tr")].find(row => row.cells[0].innerText === %q).cells].slice(1).map(cell => cell.innerText)`, title))
	if len(cells) != 2 {
		b.t.Fatalf("the row %s has the revisions %q, want two", title, cells)
	}
	return cells
}

func testRollout(b *tab, s *story) {
	rollout := s.incident("rollout")
	u := visit(b, s.page)
	u.enter("#search input", rollout.Workload.Name)
	u.find("#found [aria-selected=true]", rollout.Workload.Kind)
	u.navigate(func() { b.write(kb.Enter) })
	u.follow("#verdict a", "Show the last 24 hours")
	if verdict := eval[string](b, text("#verdict")); !regexp.MustCompile(`uses \d+\x{a0}% more CPU and about the same memory`).MatchString(verdict) {
		b.t.Errorf("the verdict is %q, want more CPU", verdict)
	}
	if images := revisions(b, "Image"); !strings.Contains(images[0], "v1.41.0") || !strings.Contains(images[1], "v1.42.0") {
		b.t.Errorf("the images are %q", images)
	}
	eval[any](b, `navigator.clipboard.writeText = async text => { window.copied = text; }`)
	u.click("#recommendation button", "Copy YAML")
	await(b, `typeof copied`, "string")
	yaml := eval[string](b, `copied`)
	match := regexp.MustCompile(`^spec:\n  template:\n    spec:\n      containers:\n      - name: ` + rollout.Container + `\n        resources:\n          requests:\n            cpu: (\d+)m\n`).FindStringSubmatch(yaml)
	if match == nil {
		b.t.Fatalf("copied:\n%s", yaml)
	}

	// The pods of a revision share their name up to the last hyphen.
	current := strings.TrimRightFunc(rollout.Pod, func(r rune) bool { return r != '-' })
	cpu := func(from, to int64, isCurrent bool) (all []uint64) {
		for _, used := range s.usage("cpu", from, to, func(_, pod, _ string) bool {
			return strings.HasPrefix(pod, rollout.Workload.Name+"-") && strings.HasPrefix(pod, current) == isCurrent
		}) {
			all = append(all, used...)
		}
		slices.Sort(all)
		return all
	}
	// The request is the 95th percentile plus 15 %. The API's percentile may be 1/64 too high, and
	// the truth may have a slot more.
	used := cpu(rollout.At, time.Now().Unix(), true)
	want := 1.15 * float64(used[len(used)*95/100]) / 1e6
	if got, _ := strconv.ParseFloat(match[1], 64); math.Abs(got-want) > want/40 {
		b.t.Errorf("the recommended request is %.0fm, want %.0fm", got, want)
	}

	// A fixed period has exact values.
	visit(b, s.page+rollout.workloadPath()+rollout.around())
	from, to := b.period()
	for i, isCurrent := range []bool{false, true} {
		used := cpu(from, to, isCurrent)
		for j := range used { // The API rounds each sample to millicores.
			used[j] = (used[j] + 5e5) / 1e6 * 1e6
		}
		b.cpu("the mean CPU of a revision", revisions(b, "CPU mean")[i], mean(used))
		b.cpu("the highest CPU of a revision", revisions(b, "CPU max")[i], slices.Max(used))
	}
}

func testGonePod(b *tab, s *story) {
	for name, why := range map[string]string{"node_died": "it was evicted", "nightly_job": "it ran to completion"} {
		i := s.incident(name)
		u := visit(b, s.page)
		u.goTo(i.typed())
		u.enter("#search input", i.Workload.Name)
		u.find("#found [role=option]", "pod, gone")
		u.follow("#found [role=option]", i.Pod)
		await(b, title, i.Pod)
		b.shows("h1", i.Workload.Name, i.Node)
		b.shows("#verdict", "Ended at", why)
		if name == "nightly_job" {
			b.shows("#verdict", clock(i.To))
		}
		from, to := b.period()
		used := s.usage("memory", from, to, func(_, pod, _ string) bool { return pod == i.Pod })[i.Pod]
		b.memory("the peak memory of "+i.Pod, b.rows(i.Container)[i.Container]["memoryHighest"], slices.Max(used))
	}
}

func testQuery(b *tab, s *story) {
	const metric = "container_memory_working_set_bytes"
	spike := s.incident("spike")
	u := visit(b, s.page)
	u.goTo(fmt.Sprintf("%d to %d", spike.From, spike.At))
	u.follow("#views a", "Query")
	b.write("container_memory_wor") // the field has the focus
	u.find("#completions [role=option]", metric)
	b.write(kb.Tab)
	await(b, `document.querySelector("#query textarea").value`, metric)
	u.navigate(func() { b.write(`{pod="` + spike.Pod + `",container="` + spike.Container + `"}` + kb.Enter) })
	await(b, status, "complete")
	await(b, `document.querySelector(".result canvas").checkVisibility()`, true)
	b.shows(".result .legend", spike.Pod)

	used := s.usage("memory", spike.From, spike.At, func(_, pod, _ string) bool { return pod == spike.Pod })[spike.Pod]
	rows := b.rows()
	if len(rows) != 1 {
		b.t.Fatalf("the series are %v, want one", rows)
	}
	for _, row := range rows {
		for column, want := range map[string]uint64{"last": used[len(used)-1], "lowest": slices.Min(used), "peak": slices.Max(used)} {
			b.memory(column, row[column], want)
		}
	}

	u.navigate(func() { b.write(")" + kb.Enter) })
	b.shows("main .trouble:not([hidden])", "column", "unexpected right parenthesis")
}
