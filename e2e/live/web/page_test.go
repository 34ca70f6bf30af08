package web

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const resolution = 15 // seconds, the length of the fleet's slots

// TestPage_Slow looks at one page after the other of one fleet, as a person does.
func TestPage_Slow(t *testing.T) {
	testenv.Slow(t, "runs a browser and a fleet in real time")
	b := openTab(t)
	f := startFleet(t, pageNetwork)
	for _, part := range []struct {
		name string
		test func(*tab, *fleet)
	}{
		{"values", testValues},
		{"containers", testContainers},
		{"restarts", testRestarts},
		{"workloads", testWorkloads},
		{"keys", testKeys},
		{"search", testSearch},
		{"link", testLink},
		{"zoom", testZoom},
		{"path prefix", testPrefix},
		{"markup", testMarkup},
		{"scraping is off", testScrapingOff},
		{"debug pages", testDebugPages},
		{"agent", testAgent},
		{"tenant", testTenant},
		{"coverage", testCoverage},
		{"bounds", testPeakBounds},
		{"large cluster", testLargeCluster},
		{"pictures", testPictures},
		{"missing node", testMissing}, // last, as the node stays away
	} {
		t.Run(part.name, func(t *testing.T) {
			mine := *f
			mine.t = t
			part.test(&tab{t, b.ctx}, &mine)
		})
	}
}

const (
	hash     = `location.hash`
	coverage = `document.getElementById("coverage").innerText`
	title    = `document.querySelector("h1").firstChild.data`
)

// past returns a time that is over, as the page's address has it, and its slots.
func past() (address string, from, to int64) {
	to = time.Now().Unix()/resolution*resolution - 4*resolution
	from = to - 600
	return fmt.Sprintf("?start=%d&end=%d", from, to), from, to
}

// testValues compares the views of the fleet, a node and a namespace with what the kubelets said.
func testValues(b *tab, f *fleet) {
	address, _, to := past()
	names := []string{"node-1", "node-2", "node-3"}
	last := map[string]slot{}
	var onFirst, ofShop []string // pods
	for _, node := range names {
		last[node] = f.truth(node, to, to)[0]
		for _, e := range last[node].Entities {
			if e.Container != "" && node == "node-1" {
				onFirst = append(onFirst, e.Pod)
			}
			if e.Container != "" && e.Namespace == "shop" {
				ofShop = append(ofShop, e.Pod)
			}
		}
	}
	b.open(f.page + "/#/" + address)
	nodes := b.rows(append(names, "shop")...)
	b.open(f.page + "/#/node/node-1" + address)
	pods := b.rows(onFirst...)
	b.open(f.page + "/#/ns/shop" + address)
	shop := b.rows(ofShop...)

	var inShop uint64 // bytes
	for _, node := range names {
		last := last[node]
		used := last.Entities[0].Values
		b.cpu(node, nodes[node]["cpu"], used["cpu"])
		b.memory(node, nodes[node]["memory"], used["memory"])
		for _, e := range last.Entities {
			if e.Container != "" && e.Namespace == "shop" {
				inShop += e.Values["memory"]
			}
		}
		memory := map[string]uint64{}
		for _, e := range last.Entities {
			if e.Container != "" {
				memory[e.Namespace+"/"+e.Pod] += e.Values["memory"]
			}
		}
		for name, used := range memory {
			namespace, pod, _ := strings.Cut(name, "/")
			if node == "node-1" {
				b.memory(name, pods[pod]["memory"], used)
			}
			if namespace == "shop" {
				b.memory(name, shop[pod]["memory"], used)
			}
		}
	}

	b.memory("shop", nodes["shop"]["memory"], inShop)
}

// testContainers compares what the views of pods say of a whole time with what the kubelet said.
// Some of the pods came or went meanwhile.
func testContainers(b *tab, f *fleet) {
	_, from, to := past()
	all := map[string][]uint64{}
	first := map[string]int64{} // slot
	for _, s := range f.truth("node-1", from, to) {
		for _, e := range s.Entities {
			if memory, ok := e.Values["memory"]; ok && e.Namespace == "shop" && e.Container != "" {
				name := e.Pod + "/" + e.Container
				all[name] = append(all[name], memory)
				first[name] = cmp.Or(first[name], s.Slot)
			}
		}
	}
	if len(all) == 0 {
		b.t.Fatal("node-1 has no pod in shop")
	}
	compare := func(name string, to int64, used []uint64) {
		pod, container, _ := strings.Cut(name, "/")
		b.open(fmt.Sprintf("%s/#/pod/shop/%s?start=%d&end=%d", f.page, pod, from, to))
		used = slices.Sorted(slices.Values(used))
		row := b.rows(container)[container]
		b.memory(name+", p95", row["memoryMost"], used[int(math.Ceil(0.95*float64(len(used))))-1])
		b.memory(name+", peak", row["memoryHighest"], used[len(used)-1])
	}
	for name, used := range all {
		compare(name, to, used)
		if first[name] > from { // it came, and may have had only some KiB at first
			compare(name, first[name], used[:1])
		}
	}
}

func testKeys(b *tab, f *fleet) {
	pod := f.pod("shop")
	b.open(f.page + "/#/pod/shop/" + pod)
	await(b, title, pod)
	b.press("u")
	await(b, hash, "#/ns/shop")
	b.press("u")
	await(b, hash, "#/")
	b.press("3")
	await(b, hash, "#/?range=6h")
	b.press("1")
	await(b, hash, "#/?range=15m")
	b.press("[")
	await(b, `/^#\/\?start=\d+&end=\d+$/.test(location.hash)`, true)
	b.press("]")
	await(b, hash, "#/?range=15m")

	const theme = `getComputedStyle(document.body).backgroundColor`
	light := eval[string](b, theme)
	b.press("d")
	await(b, theme+` !== "`+light+`"`, true)
	b.press("d")
	await(b, theme, light)

	const help = `document.getElementById("help").open`
	b.press("?")
	await(b, help, true)
	b.write(kb.Escape)
	await(b, help, false)
}

func testSearch(b *tab, f *fleet) {
	b.open(f.page + "/#/")
	await(b, title, "Cluster")
	b.press("/")
	pod := f.pod("batch")
	b.write(pod + kb.Enter)
	await(b, hash, "#/pod/batch/"+pod)
	b.press("/")
	b.write("ode-2" + kb.Enter)
	await(b, hash, "#/node/node-2")
	await(b, title, "node-2")
	eval[any](b, `history.go(-2)`)
	await(b, title, "Cluster")
}

// testLink copies a link to what is shown now, and opens it later.
func testLink(b *tab, f *fleet) {
	b.open(f.page + "/#/node/node-1?range=15m")
	await(b, title, "node-1")
	eval[any](b, `navigator.clipboard.writeText = async text => { window.copied = text; }`)
	b.press("c")
	await(b, `typeof copied`, "string")
	link := eval[string](b, `copied`)
	b.open(link)
	await(b, title, "node-1")
	await(b, `/ \d\d:\d\d(:\d\d)? to .*\d\d:\d\d$/.test(`+timeValue+`)`, true)
	if u, err := url.Parse(link); err != nil || !strings.HasPrefix(u.Fragment, "/node/node-1?start=") {
		b.t.Errorf("copied %q", link)
	}
}

// testZoom drags over the middle third of a chart.
func testZoom(b *tab, f *fleet) {
	address, from, to := past()
	b.open(f.page + "/#/" + address)
	b.rows()
	box := eval[[]float64](b, `(() => { const box = document.querySelector(".chart canvas").getBoundingClientRect(); return [box.left, box.top, box.width]; })()`)
	b.drag(box[0]+box[2]/3, box[0]+box[2]*2/3, box[1]+50)
	await(b, hash+` !== "#/`+address+`"`, true)
	zoomed, err := url.ParseQuery(strings.TrimPrefix(eval[string](b, hash), "#/?"))
	if err != nil {
		b.t.Fatal(err)
	}
	start, _ := strconv.ParseInt(zoomed.Get("start"), 10, 64)
	end, _ := strconv.ParseInt(zoomed.Get("end"), 10, 64)
	if third := float64(end-start) / float64(to-from); start <= from || end >= to || third < 0.3 || third > 0.4 {
		b.t.Errorf("from %d to %d of %d to %d", start, end, from, to)
	}
}

// testPrefix has the page below a path, as the API server's proxy does.
func testPrefix(b *tab, f *fleet) {
	const prefix = "/api/v1/namespaces/rollcall/services/rollcall-aggregator:8000/proxy"
	proxy := f.proxy(func(*http.Response) error { return nil })
	server := httptest.NewServer(http.StripPrefix(prefix, proxy))
	defer server.Close()
	b.open(server.URL + prefix + "/#/")
	b.rows("node-1", "node-2", "node-3", "shop")
	b.open("about:blank") // it asks nothing more of the server
}

func (f *fleet) proxy(modify func(*http.Response) error) *httputil.ReverseProxy {
	to, err := url.Parse(f.page)
	if err != nil {
		f.t.Fatal(err)
	}
	return &httputil.ReverseProxy{
		Rewrite:        func(r *httputil.ProxyRequest) { r.SetURL(to) },
		Transport:      &http.Transport{DisableKeepAlives: true},
		ModifyResponse: modify,
	}
}

// markup would run a script if the page parsed it.
const markup = `<img src=x onerror=alert(1)>`

// replacing returns the URL of a proxy that replaces texts in the fleet's JSON responses. Its arguments are those
// of [strings.NewReplacer].
func (f *fleet) replacing(pairs ...string) string {
	replacer := strings.NewReplacer(pairs...)
	proxy := f.proxy(func(r *http.Response) error {
		if r.Header.Get("Content-Type") != "application/json" {
			return nil
		}
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		body = []byte(replacer.Replace(string(body)))
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		r.Header.Del("Content-Length")
		return err
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		proxy.ServeHTTP(w, r)
	}))
	f.t.Cleanup(server.Close)
	return server.URL
}

// testMarkup gives a node a name that contains markup.
func testMarkup(b *tab, f *fleet) {
	b.open(f.replacing(`"node-1"`, `"`+markup+`"`) + "/#/")
	b.rows(markup)
	await(b, `document.images.length`, 0)
	b.open("about:blank")
}

// testDebugPages goes from a node to its debug pages, and through all of them.
func testDebugPages(b *tab, f *fleet) {
	b.open(f.debug + "/#/")
	b.rows()
	eval[any](b, `[...document.querySelectorAll("main th a")].find(a => a.textContent === "node-1").click()`)
	await(b, title, "node-1")
	await(b, `document.querySelector("h1 a")?.textContent ?? ""`, "its debug pages")
	eval[any](b, `document.querySelector("h1 a").click()`)
	await(b, hash, "#/debug/nodes/node-1")
	pages := `[...document.querySelectorAll(".tabs a")].map(a => a.getAttribute("href")).filter(href => href.startsWith("#"))`
	await(b, title, "Is anything wrong?")
	of := eval[[]string](b, pages)
	b.open(f.debug + "/debug/") // leads to the aggregator's own
	await(b, hash, "#/debug/")
	await(b, title, "Is anything wrong?")
	own := eval[[]string](b, pages)
	if len(of) < 6 || len(own) < 5 {
		b.t.Errorf("pages of a node %q, of the aggregator %q", of, own)
	}
	for _, page := range append(of, own...) {
		b.complete(f.debug + "/" + page)
		await(b, `document.querySelectorAll(".tabs [aria-current]").length`, 1)
		await(b, coverage+`.split(",")[0]`, "No problem")
	}
	b.open(f.debug + "/#/debug/nodes/node-1/ring")
	await(b, `[...document.querySelectorAll("dt")].find(dt => dt.innerText === "storage")?.nextSibling.innerText ?? ""`, "disk")
	b.press("u")
	await(b, hash, "#/debug/nodes/node-1")
	b.press("u")
	await(b, hash, "#/node/node-1")
}

// testAgent looks at the page that a node's own agent has.
func testAgent(b *tab, f *fleet) {
	address, _, to := past()
	b.open(f.agent + "/#/" + address)
	await(b, title, "node-1")
	await(b, coverage+`.split(",")[0]`, "The nodes' data is complete")
	pods, memory := b.rows(), map[string]uint64{}
	for _, e := range f.truth("node-1", to, to)[0].Entities {
		if e.Container != "" {
			memory[e.Pod] += e.Values["memory"]
		}
	}
	for pod, used := range memory {
		b.memory(pod, pods[pod]["memory"], used)
	}
	await(b, `document.getElementById("trail").textContent`, "Rollcallnode-1")
	b.open(f.agent + "/debug/summary")
	await(b, `[...document.querySelectorAll("h2")].some(h2 => h2.innerText === "Raw response")`, true)
}

// testPictures looks at each view on each screen. It fails by what the browser says.
func testPictures(b *tab, f *fleet) {
	for name, address := range map[string]string{
		"fleet": f.page + "/", "node": f.page + "/#/node/node-1", "namespace": f.page + "/#/ns/shop", "pod": f.page + "/#/pod/batch/" + f.pod("batch"),
		"workloads": f.page + "/#/workloads", "agent": f.agent + "/", "debug": f.debug + "/#/debug", "debug-roster": f.debug + "/#/debug/roster", "debug-fanout": f.debug + "/#/debug/fanout",
		"debug-snapshot": f.debug + "/#/debug/snapshot", "debug-ring": f.agent + "/#/debug/ring", "debug-summary": f.agent + "/#/debug/summary",
	} {
		b.complete(address)
		await(b, `[...document.querySelectorAll(".legend")].every(legend => legend.innerText || !legend.checkVisibility())`, true)
		b.pictures(name)
	}
}

// testMissing pauses a node's agent. Its copies cover the past, but not the present.
func testMissing(b *tab, f *fleet) {
	f.awaitCopies(6)
	f.order("/nodes/node-3/agent?action=pause")
	address, _, _ := past()
	b.complete(f.page + "/#/" + address)
	await(b, coverage+`.includes("1 node from copies")`, true)

	b.open(f.page + "/#/")
	await(b, coverage+`.split(",")[0]`, "The data of 1 node is missing")
	eval[any](b, `document.querySelector("#coverage summary").click()`)
	await(b, coverage+`.includes("Each node keeps its own history")`, true)
	// The node's old values are shown for three slots, which takes about as long as one await may.
	const cell = `[...document.querySelectorAll("main tbody tr > *")].find(cell => cell.innerText.startsWith("node-3"))?.innerText`
	await(b, `/^node-3 ((30|45) s old|no answer in time|agent is dead)$/.test(`+cell+`)`, true)
	await(b, `/^node-3 (no answer in time|agent is dead)$/.test(`+cell+`)`, true)
	b.picture("missing")
	b.open(f.page + "/#/node/node-3")
	await(b, `document.body.innerText.includes("The node has no current values.")`, true)
	b.rows()
	b.picture("missing-node")
}
