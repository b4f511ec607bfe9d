// Package console_test tests the web console in a real Chromium: by keyboard, in both color schemes, wide and
// narrow, and with an accessibility checker. `make console` starts an agent and runs it.
package console_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// looks lists the pages to test, with their names.
var looks = []struct{ name, path string }{
	{"overview", "/db/shop/"}, {"tables", "/db/shop/tables"}, {"load", "/db/shop/series"},
	{"table", "/db/shop/chart?series=volume.rows:public.orders"},
	{"key", "/db/shop/chart?series=key.last:public.events.id"},
	{"calls", "/db/shop/chart?series=load.total_calls"}, {"requests", "/db/shop/requests"},
	{"request-done", "/db/shop/requests/1"}, {"request", "/db/shop/requests/2"}, {"instances", "/db/shop/instances"},
	{"instance", "/db/shop/instances/next_quarter"}, {"risk", "/db/shop/risk"}, {"audit", "/db/shop/audit"},
	{"partitioned", "/db/shop/chart?series=volume.rows:public.visits"}, {"test", "/db/shop/tests/1"},
	{"fleet", "/db/shop/fleet"}, {"nothing", "/db/shop/requests/4711"},
}

const migration = "ALTER TABLE orders ADD COLUMN note text;\nCREATE INDEX ON orders (note);"

// browser is one tab.
type browser struct {
	*testing.T
	ctx          context.Context
	out, checker string // where pictures go; the text of axe-core
}

// do fails the test if a step fails.
func (b browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, 2*time.Minute)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		b.Fatal(err)
	}
}

// get is like do for a step that returns a value.
func get[T any](b browser, step chromedp.Action[T]) T {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, 2*time.Minute)
	defer cancel()
	value, err := chromedp.Run(ctx, step)
	if err != nil {
		b.Fatal(err)
	}
	return value
}

func TestConsole(t *testing.T) {
	base := strings.TrimSuffix(os.Getenv("CONSOLE_URL"), "/")
	if base == "" {
		t.Skip("SKIPPED: make console runs it")
	}
	checker, err := os.ReadFile(os.Getenv("CONSOLE_AXE"))
	if err != nil {
		t.Fatal(err)
	}
	// CI runs as root, and Chromium's sandbox does not work for root.
	all, stop := chromedp.NewExecAllocator(t.Context(), append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox)...)
	defer stop()
	ctx, leave := chromedp.NewContext(all)
	defer leave()
	if err := chromedp.Do(ctx); err != nil { // starts the browser, which would end with the time for a step
		t.Fatal(err)
	}
	b := browser{t, ctx, os.Getenv("CONSOLE_OUT"), string(checker)}

	b.do(chromedp.Navigate(base+"/"), chromedp.WaitVisible(chromedp.CSS("#password")))
	b.look("sign-in")
	// Tab past the skip link and the product name to the form, as a keyboard user would.
	b.do(chromedp.KeyEvent(kb.Tab+kb.Tab+kb.Tab+"analyst"+kb.Tab+os.Getenv("CONSOLE_PASSWORD")+kb.Enter),
		chromedp.WaitVisible(chromedp.CSS("nav")))
	b.walk()
	for _, l := range looks {
		b.do(chromedp.Navigate(base+l.path), chromedp.WaitVisible(chromedp.CSS("main")))
		b.look(l.name)
	}
	b.do(chromedp.Navigate(base+"/db/shop/risk"), chromedp.SendKeys(chromedp.CSS("#ddl"), migration), chromedp.Click(chromedp.CSS("button.main")),
		chromedp.WaitVisible(chromedp.CSS(".finding")))
	b.look("risk-assessed")
	b.do(chromedp.Navigate("file://"+os.Getenv("CONSOLE_FILE")), chromedp.WaitVisible(chromedp.CSS(".timeline")))
	b.look("test-file")
}

// look saves screenshots of a page in both color schemes and widths, and checks one of each.
func (b browser) look(name string) {
	b.Helper()
	b.do(chromedp.Evaluate[chromedp.Void](b.checker))
	for _, scheme := range []string{"light", "dark"} {
		b.do(func(ctx context.Context, t *chromedp.Target) (chromedp.Void, error) {
			_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
				Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
			return chromedp.Void{}, err
		})
		for view, width := range map[string]int64{name + "-" + scheme: 1200, name + "-" + scheme + "-narrow": 390} {
			b.do(chromedp.EmulateViewport(width, 900))
			if get(b, chromedp.Evaluate[bool]("document.documentElement.scrollWidth > innerWidth")) {
				b.Errorf("%s is wider than the window", view)
			}
			if err := os.WriteFile(filepath.Join(b.out, view+".png"), get(b, chromedp.FullScreenshot(100)), 0o644); err != nil {
				b.Fatal(err)
			}
			if (scheme == "light") == (width > 1000) {
				b.check(view)
			}
		}
	}
}

// check tests a page against the WCAG 2.2 AA rules that can be automated.
func (b browser) check(view string) {
	b.Helper()
	for _, found := range get(b, chromedp.Evaluate[[]string](`axe.run({runOnly:
		["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]}).then(r => r.violations.map(v =>
		v.id + ": " + v.help + v.nodes.slice(0, 3).map(n => "\n  " + n.html.slice(0, 200) + "\n    " + n.failureSummary).join("")))`,
		chromedp.EvalAwaitPromise)) {
		b.Errorf("%s: %s", view, found)
	}
}

// walk tabs through a page and checks that the focus is always visible and reaches the end.
func (b browser) walk() {
	b.Helper()
	type place struct {
		Name    string `json:"name"`
		Visible bool   `json:"visible"`
	}
	seen := map[string]bool{}
	for range 100 {
		b.do(chromedp.KeyEvent(kb.Tab))
		at := get(b, chromedp.Evaluate[place](`(() => {
			const e = document.activeElement, s = getComputedStyle(e), r = e.getBoundingClientRect()
			return {name: e === document.body ? "" : e.tagName + " " + e.textContent.trim().slice(0, 40) + " " + (e.name || ""),
				visible: s.outlineStyle !== "none" && r.bottom > 0 && r.top < innerHeight}
		})()`))
		if at.Name == "" {
			break
		}
		if !at.Visible {
			b.Errorf("the focus is not seen at %s", at.Name)
		}
		seen[at.Name] = true
	}
	if len(seen) < 12 {
		b.Errorf("the keyboard reaches only %v", seen)
	}
}
