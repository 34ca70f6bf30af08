package web

import (
	"fmt"
	"os"
	"strings"

	"github.com/chromedp/chromedp/kb"
)

// laptop is the smallest screen on which the cluster's charts must be visible without scrolling.
var laptop = screen{"laptop", 1366, 850, 1}

// showProblemDetails expands the list of the cluster's problems.
func (b *tab) showProblemDetails() {
	b.t.Helper()
	eval[any](b, `document.querySelector("#problems .more")?.click()`)
}

func testOverview(b *tab, s *story) {
	b.show(laptop, "light")
	defer b.show(desktop, "light")
	visit(b, s.page)
	await(b, title, "demo")
	b.shows("#summary", "Nodes reporting", "of 4", "Running pods", "cores", "GiB", "Firing alerts")
	await(b, text("#summary")+`.includes("unknown")`, false)
	b.shows("#problems h2", "critical", "warnings")
	await(b, `document.querySelectorAll("#problems li[data-type]").length`, 10)
	await(b, `document.querySelector(".breakdown canvas").getBoundingClientRect().bottom <= innerHeight`, true)
	await(b, `new Set([...document.querySelectorAll("#problems h2 .type")].map(e => getComputedStyle(e, "::before").clipPath)).size`, 2)

	for _, kind := range []string{"namespaces", "pods"} {
		visit(b, s.page+"/#/?of="+kind)
		counts := eval[[]int](b, `{
			const bands = [...document.querySelectorAll(".breakdown .legend a")].map(a => [a.href, a.firstChild.style.background]);
			[band => band[0], band => band[1], String].map(of => new Set(bands.map(of)).size);
		}`)
		if counts[0] < 2 || counts[0] != counts[1] || counts[0] != counts[2] {
			b.t.Errorf("%d %s have %d colours, in %d combinations", counts[0], kind, counts[1], counts[2])
		}
	}

	visit(b, s.replacing(`"alerting":`, `"ignored":`, `"unchecked":`, `"omitted":`, `"problems":`, `"unchecked":[{"types":["alert"],"why":"x"}],"problems":`))
	b.shows("#summary", "unknown")
	b.open("about:blank")
}

func testSkipTable(b *tab, s *story) {
	visit(b, s.page)
	eval[any](b, `document.querySelector("main .table .skip").focus()`)
	b.write(kb.Enter + kb.Tab)
	await(b, `document.querySelector("main .table").nextElementSibling.contains(document.activeElement)`, true)
}

func testWarningOnce(b *tab, s *story) {
	const warning = `["four seconds are missing"],`
	page := s.replacing(`"status":`, `"warnings":`+warning+`"status":`, `"workloads":`, `"trafficWarnings":`+warning+`"workloads":`)
	visit(b, page+s.incident("rollout").workloadPath())
	await(b, text("main")+`.match(/four seconds are missing/gi).length`, 1)
	await(b, status+` === "complete"`, false)
	b.open("about:blank")
}

// testSharedTimes gives the page the times with which the plugin's parser is tested.
func testSharedTimes(b *tab, s *story) {
	cases, err := os.ReadFile("../../../pkg/timetext/testdata/cases.json")
	b.must(err)
	visit(b, s.page+"/#/query?tz=Europe/Berlin")
	b.importModule("timetext.js")
	failures := eval[[]string](b, string(cases)+`.flatMap(({text, now = "2026-12-26T10:00:00Z", want, error}) => {
		try {
			const times = parseTimes(text.trim(), Date.parse(now) / 1000);
			const got = times.map(time => new Date(1000 * time).toISOString().replace(".000", "")).join(" ");
			return got === want ? [] : text + ": got " + got + ", want " + (want ?? error);
		} catch ({message}) {
			return error && message.toLowerCase().includes(error.toLowerCase()) ? [] : text + ": " + message;
		}
	})`)
	if len(failures) > 0 {
		b.t.Error(strings.Join(failures, "\n"))
	}
}

func testKubectlNames(b *tab, s *story) {
	leak := s.incident("leak")
	full := s.incident("volume_full")
	hot := s.incident("hot_node")
	replicaSet := leak.Pod[:strings.LastIndex(leak.Pod, "-")]
	for typed, want := range map[string]string{
		"pod/" + leak.Pod:         leak.podPath(),
		"shop/" + leak.Pod:        leak.podPath(),
		"deploy/cart":             leak.workloadPath(),
		"deployments.apps/CART":   leak.workloadPath(),
		"deployment cart -n shop": leak.workloadPath(),
		"rs/" + replicaSet:        "/#/pod/shop/" + replicaSet,
		"ns/shop":                 "/#/ns/shop",
		"no/" + hot.Node:          "/#/node/" + hot.Node,
		"pvc/" + full.Claim:       "/#/ns/" + full.Namespace,
		full.Claim:                "/#/ns/" + full.Namespace,
	} {
		visit(b, s.page+"/#/query").enter("#search input", typed+kb.Enter)
		await(b, hash+` === "#/query"`, false)
		if got := "/" + eval[string](b, hash); !strings.HasPrefix(got, want) {
			b.t.Errorf("%q opens %s, want %s", typed, got, want)
		}
	}
}

func testAlertStart(b *tab, s *story) {
	crashed := s.incident("crash_loop")
	visit(b, s.page+"/#/alerts/"+crashed.Namespace+"?range=24h")
	since := func(list string) string {
		return eval[string](b, fmt.Sprintf(`[...document.querySelectorAll(%q)]
			.find(row => row.innerText.includes("ContainerCrashLooping") && row.innerText.includes(%q)).querySelector(".since").innerText`, list, crashed.Pod))
	}
	current, past := since("#alerts > div li"), since("#alert-history li")
	if !strings.HasPrefix(past, strings.TrimPrefix(current, "since ")+" to now") {
		b.t.Errorf("one alert fires %q and %q", current, past)
	}
	await(b, `document.querySelectorAll("#alert-history .axis span").length >= 3`, true)
}
