package web

import (
	"fmt"
	"strings"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// maxClicks is the number of clicks within which each task must be done, from the home page.
const maxClicks = 3

const (
	timeField = `#when input`
	timeValue = `document.querySelector("#when input").value`
)

// text returns an expression for the text of the first element that matches a selector.
func text(selector string) string {
	return fmt.Sprintf(`(document.querySelector(%q)?.innerText ?? "")`, selector)
}

// shows checks that the first element that matches a selector contains each of some texts.
func (b *tab) shows(selector string, want ...string) {
	b.t.Helper()
	got := eval[string](b, text(selector))
	for _, one := range want {
		if !strings.Contains(got, one) {
			b.t.Errorf("%s lacks %q:\n%s", selector, one, got)
		}
	}
}

// A user works with the mouse and counts its clicks. A drag counts as a click, and so does
// entering a field.
type user struct {
	*tab
	clicks int
}

// visit opens a page for a new user.
func visit(b *tab, url string) *user {
	b.t.Helper()
	b.open(url)
	b.drawn()
	return &user{tab: b}
}

func (u *user) count() {
	u.t.Helper()
	if u.clicks++; u.clicks > maxClicks {
		u.t.Errorf("the task takes %d clicks, want at most %d", u.clicks, maxClicks)
	}
}

type box struct{ Left, Top, Width, Height float64 }

// find waits for a visible element that matches a selector and contains a text, and scrolls to it.
// It returns the element's first line.
func (u *user) find(selector, containing string) box {
	u.t.Helper()
	element := fmt.Sprintf(`[...document.querySelectorAll(%q)].find(e => e.checkVisibility() && e.textContent.includes(%q))`, selector, containing)
	await(u.tab, `Boolean(`+element+`)`, true)
	return eval[box](u.tab, `(e => {
		e.scrollIntoView({block: "center"});
		const {left, top, width, height} = e.getClientRects()[0];
		return {Left: left, Top: top, Width: width, Height: height};
	})(`+element+`)`)
}

func (u *user) click(selector, containing string) {
	u.t.Helper()
	u.count()
	at := u.find(selector, containing)
	u.must(chromedp.Do(u.ctx, chromedp.MouseClickXY(at.Left+at.Width/2, at.Top+at.Height/2)))
}

// navigate runs an action that leads to another view, and waits until that view is drawn.
func (u *user) navigate(action func()) {
	u.t.Helper()
	eval[any](u.tab, `performance.clearMarks("drawn")`)
	action()
	u.drawn()
}

// follow clicks on a link.
func (u *user) follow(selector, containing string) {
	u.t.Helper()
	u.navigate(func() { u.click(selector, containing) })
}

// enter types into a field.
func (u *user) enter(selector, text string) {
	u.t.Helper()
	u.click(selector, "")
	u.write(text)
}

// goTo types a time or a period.
func (u *user) goTo(time string) {
	u.t.Helper()
	u.navigate(func() { u.enter(timeField, time+kb.Enter) })
}

// selectPeriod drags over a chart. from and to are shares of its time range.
func (u *user) selectPeriod(selector string, from, to float64) {
	u.t.Helper()
	u.count()
	at := u.find(selector, "")
	u.navigate(func() { u.drag(at.Left+from*at.Width, at.Left+to*at.Width, at.Top+at.Height/2) })
}
