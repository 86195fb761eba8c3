// Package testbrowser opens pages in Chromium for tests. A test fails if its
// page writes an error to the console, or if the page loads anything from the
// network except itself.
package testbrowser

import (
	"context"
	_ "embed"
	"errors"
	neturl "net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"

	"github.com/capstan-dev/capstan/internal/testneeds"
)

//go:embed axe/axe.min.js
var axe string

// Browser is a running Chromium.
type Browser struct{ ctx context.Context }

// Start starts a browser that ends with the test. Start skips the test if tests
// with a browser were not requested.
func Start(t testing.TB) *Browser {
	t.Helper()
	testneeds.Asked(t, testneeds.Chromium)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.Flag("hide-scrollbars", true), chromedp.Flag("font-render-hinting", "none"), chromedp.Flag("force-color-profile", "srgb"))
	allocator, stop := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start chromium: %v", err)
	}
	return &Browser{ctx}
}

// Look describes how a page is shown.
type Look struct {
	Width, Height int64 // 1280 x 720 if they are 0
	Dark, Print   bool
	NoScript      bool
}

// Page is a page that is open in a tab of the browser.
type Page struct {
	t   testing.TB
	ctx context.Context
}

// stepTimeout is the time limit for a step on a busy machine.
const stepTimeout = time.Minute

// Open opens a file or an address in a new tab. The address may have a part
// after #.
func (b *Browser) Open(t testing.TB, address string, l Look) *Page {
	t.Helper()
	if !strings.Contains(address, "://") {
		address = "file://" + address
	}
	ctx, cancel := chromedp.NewContext(b.ctx)
	t.Cleanup(cancel)
	p := &Page{t, ctx}
	p.do(chromedp.Func(func(ctx context.Context, target *chromedp.Target) error { return l.apply(ctx, target) }))
	p.watchErrors(address)
	p.do(chromedp.Navigate(address))
	return p
}

func (l Look) apply(ctx context.Context, target *chromedp.Target) error {
	if l.Width == 0 {
		l.Width, l.Height = 1280, 720
	}
	if _, err := chromedp.EmulateViewport(l.Width, l.Height)(ctx, target); err != nil {
		return err
	}
	scheme, media := "light", "screen"
	if l.Dark {
		scheme = "dark"
	}
	if l.Print {
		media = "print"
	}
	if _, err := cdp.Call(ctx, target, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: media,
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}); err != nil {
		return err
	}
	_, err := cdp.Call(ctx, target, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: l.NoScript})
	return err
}

// watchErrors fails the test for each error in the console and for each request
// of the page. If a server sent the page, the page may send more requests to
// this server.
func (p *Page) watchErrors(address string) {
	page, _, _ := strings.Cut(address, "#")
	own := func(url string) bool {
		from, err1 := neturl.Parse(address)
		to, err2 := neturl.Parse(url)
		return err1 == nil && err2 == nil && from.Host != "" && from.Host == to.Host
	}
	done := make(chan struct{}, 2)
	ctx, stop := context.WithCancel(p.ctx)
	messages := chromedp.Console(ctx)
	go func() {
		defer func() { done <- struct{}{} }()
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.IsException() || m.Type == chromedp.ConsoleError || m.Type == chromedp.ConsoleWarning {
				p.t.Errorf("the browser complains: %s", m)
			}
		}
	}()
	p.do(chromedp.Func(func(_ context.Context, target *chromedp.Target) error {
		if _, err := cdp.Call(ctx, target, network.Enable, network.EnableParams{}); err != nil {
			return err
		}
		requests := cdp.Events(ctx, target, network.RequestWillBeSent)
		go func() {
			defer func() { done <- struct{}{} }()
			for r, err := range requests {
				if err != nil {
					return
				}
				if url, _, _ := strings.Cut(r.Request.URL, "#"); url != page && !own(url) && !strings.HasPrefix(url, "blob:") {
					p.t.Errorf("the page asks for %s", r.Request.URL)
				}
			}
		}()
		return nil
	}))
	p.t.Cleanup(func() {
		stop()
		<-done
		<-done
	})
}

func (p *Page) do(a chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ask(p, a)
}

func ask[T any](p *Page, a chromedp.Action[T]) T {
	p.t.Helper()
	v, err := try(p, a)
	if err != nil {
		p.t.Fatal(err)
	}
	return v
}

func try[T any](p *Page, a chromedp.Action[T]) (T, error) {
	ctx, cancel := p.ctx, context.CancelFunc(func() {})
	if c := chromedp.FromContext(p.ctx); c != nil && c.Target != nil { // if the first step had a time limit, the tab would be closed at this limit
		ctx, cancel = context.WithTimeout(p.ctx, stepTimeout)
	}
	defer cancel()
	return chromedp.Run(ctx, a)
}

// Evaluate returns the value of a JavaScript expression in the page.
func Evaluate[T any](p *Page, expression string) T {
	p.t.Helper()
	return ask(p, chromedp.Evaluate[T](expression))
}

// Wait waits until a JavaScript expression is true.
func (p *Page) Wait(expression string) {
	p.t.Helper()
	wait := chromedp.Poll[bool](expression, chromedp.WithPollingTimeout(stepTimeout/2), chromedp.WithPollingInterval(20*time.Millisecond))
	if _, err := try(p, wait); err != nil {
		p.t.Fatalf("wait until %s: %v", expression, err)
	}
}

// Press presses keys one after the other.
func (p *Page) Press(keys string) {
	p.t.Helper()
	p.do(chromedp.KeyEvent(keys))
}

// Drag presses the mouse button at one place of the window, moves the mouse to
// another place, and releases the button. If both places are the same, this is
// a click.
func (p *Page) Drag(fromX, fromY, toX, toY float64) {
	p.t.Helper()
	p.do(chromedp.Steps(
		chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, fromX, fromY),
		chromedp.MouseEvent(input.DispatchMouseEventTypeMousePressed, fromX, fromY, chromedp.ButtonLeft, chromedp.ClickCount(1)),
		chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, toX, toY, chromedp.ButtonLeft),
		chromedp.MouseEvent(input.DispatchMouseEventTypeMouseReleased, toX, toY, chromedp.ButtonLeft, chromedp.ClickCount(1)),
	))
}

// ProcessorTime returns how much processor time the page's process has used.
// Unlike the elapsed time, the processor time hardly depends on the load of the
// machine.
func (p *Page) ProcessorTime() time.Duration {
	p.t.Helper()
	return ask(p, func(ctx context.Context, target *chromedp.Target) (time.Duration, error) {
		if _, err := cdp.Call(ctx, target, performance.Enable, performance.EnableParams{}); err != nil {
			return 0, err
		}
		r, err := cdp.Call(ctx, target, performance.GetMetrics, cdp.Empty{})
		for _, m := range r.Metrics {
			if m.Name == "ProcessTime" {
				return time.Duration(m.Value * float64(time.Second)), err
			}
		}
		return 0, errors.Join(err, errors.New("the browser does not know its processor time"))
	})
}

// Screenshot returns a picture of the window, as PNG.
func (p *Page) Screenshot() []byte {
	p.t.Helper()
	return ask(p, chromedp.CaptureScreenshot())
}

// CheckAccessibility fails the test for each accessibility rule of axe that the
// page violates.
func (p *Page) CheckAccessibility() {
	p.t.Helper()
	ask(p, chromedp.Evaluate[any](axe+";0"))
	for _, v := range ask(p, chromedp.Evaluate[[]string](`axe.run({resultTypes: ["violations"]}).then((r) => r.violations.flatMap((v) =>
		v.nodes.slice(0, 3).map((n) => v.id + ": " + v.help + ": " + n.target + ": " + n.failureSummary)))`, chromedp.EvalAwaitPromise)) {
		p.t.Errorf("accessibility: %s", v)
	}
}
