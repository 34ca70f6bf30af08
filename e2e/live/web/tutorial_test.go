package web

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

var updatePictures = flag.Bool("update", false, "write the pictures of the README and the tutorial")

// picturesDir has the pictures of the README and the tutorial.
const picturesDir = "../../../docs/images"

// manualScreen is narrow enough that its text stays legible in a column of the manual.
var manualScreen = screen{"manual", 1200, 900, 1}

// testTutorial takes steps 2 to 5 of docs/tutorial.md. Each step begins where the previous one has ended, with a new count
// of clicks.
func testTutorial(b *tab, s *story) {
	b.show(manualScreen, "light")
	defer b.show(desktop, "light")
	b.complete(s.page)
	b.drawn()
	b.manualPicture("page", "header", ".breakdown")

	findLeak(&user{tab: b}, s.incident("leak"))
	backToCluster(&user{tab: b})
	findSpike(&user{tab: b}, s.incident("spike"))
	backToCluster(&user{tab: b})
	findEndpoint(&user{tab: b}, s.incident("rollout"))
	backToCluster(&user{tab: b})
	findDeadNode(&user{tab: b}, s.incident("node_died"))
}

func backToCluster(u *user) {
	u.follow("#views a", "Cluster")
	u.follow("#ranges a", "1h")
}

func findLeak(u *user, leak incident) {
	u.follow("#problems li[data-type=oom_kill] a", leak.Pod)
	u.follow("#ranges a", "6h")
	u.shows("#growth", "reaches its limit at about")
	u.manualPicture("leak", "h1", ".chart")
}

func findSpike(u *user, spike incident) {
	u.follow(".breakdown nav a", "pods")
	u.selectSpike(spike)
	await(u.tab, text(firstRow), spike.Pod)
	// The alerts of that time must not push the chart out of the window.
	await(u.tab, text("#alert-history")+`.includes("fired in this time range")`, true)
	await(u.tab, `document.querySelector(".breakdown").offsetTop < document.querySelector("#alert-history").offsetTop`, true)
}

func findEndpoint(u *user, rollout incident) {
	u.follow("#problems li[data-type=bad_rollout] a", rollout.Namespace+"/"+rollout.Workload.Name)
	u.click("#traffic nav a", "endpoint")
	for _, chart := range []string{errorChart, latencyChart} {
		await(u.tab, text(chart+" .legend span")+`.split(/\s/)[0]`, "/payment")
	}
	u.manualPicture("rollout", "h1", "#traffic")
	u.follow(errorChart+" .soft a", "Open in Query")
	u.shows(".result", "/payment")
}

func findDeadNode(u *user, died incident) {
	u.goTo(died.typed())
	u.follow(".timeline li[data-type=node_lost] a", died.Node)
	await(u.tab, text(firstRow), died.Pod)
	u.manualPicture("lost-node", "h1", ".breakdown")
}

// manualPicture captures the page from the top of one element to the bottom of another. With -update, it saves that
// picture for the manual.
func (b *tab) manualPicture(name, first, last string) {
	b.t.Helper()
	const margin = 8 // pixels
	// The pointer would leave a tooltip in the picture.
	b.must(chromedp.Do(b.ctx, chromedp.MouseEvent("mouseMoved", 0, 0)))
	edge := func(selector, side string) float64 {
		return eval[float64](b, fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().%s + scrollY`, selector, side))
	}
	eval[int](b, `scrollTo(0, 0); 0`)
	top := max(edge(first, "top")-margin, 0)
	bottom := edge(last, "bottom") + margin
	shot, err := chromedp.Call(b.ctx, page.CaptureScreenshot, page.CaptureScreenshotParams{
		Clip:                  &page.Viewport{Y: top, Width: float64(manualScreen.width), Height: bottom - top, Scale: 1},
		CaptureBeyondViewport: new(true),
	})
	b.must(err)
	if *updatePictures {
		b.must(os.WriteFile(filepath.Join(picturesDir, name+".png"), shot.Data, 0o644))
	}
}
