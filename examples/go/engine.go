// Package lambdainvoke tests AWS Lambda handlers in process, with Lambda's retries, timeouts and event sources on a virtual clock.
//
//	engine := lambdainvoke.New(t)
//	app := engine.Load("template.yaml", lambdainvoke.Handlers{"Worker": handle})
//	app.Queue("Orders").Send(`{"id":"7"}`)
//	engine.Settle()
//	runs := app.Function("Worker").Runs()
//
// Handlers run only while the test is inside Invoke, Advance, Settle or an HTTP request to the engine. A mistake in the setup, such as an
// unknown name, ends the test with t.Fatal.
//
// A process that imports this package has no AWS key, profile or role of the developer's. Its SDK calls reach the engine, or the emulator
// in AWS_ENDPOINT_URL, or fail. LAMBDAINVOKE_USE_AWS=1 turns that off.
package lambdainvoke

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Config has the settings of an engine. Its zero value is valid.
type Config struct {
	// If neither Region nor Account is set, and Load is the engine's first use, the engine takes those of CDK's stacks.
	Region  string // default: us-east-1
	Account string // default: 000000000000
	// MaxRuns ends a loop of functions that trigger each other. It limits the runs of one Settle, and those of one Advance while no
	// virtual time passes (default: 5000).
	MaxRuns int
	// Fallback gets the HTTP requests that are neither for the engine nor for the emulator of UseEmulator. Without it, they fail.
	Fallback http.RoundTripper
	// Listen gives the engine a loopback port of its own, and its handlers that address in AWS_ENDPOINT_URL. It is for a process that has
	// another AWS_ENDPOINT_URL, or LAMBDAINVOKE_USE_AWS=1.
	Listen bool
	// Start is the date at which the virtual clock starts (default: the environment variable LAMBDAINVOKE_START, or else the present).
	Start time.Time
}

// An Engine is Lambda, SQS, SNS, EventBridge, Kinesis and API Gateway for one test. It is safe for concurrent use.
type Engine struct {
	t          testing.TB
	config     Config
	endpoint   string // with Config.Listen
	isExplored bool

	mu        sync.Mutex
	changed   sync.Cond
	native    native
	emulator  *emulator // nil without UseEmulator
	hasLoaded bool
	identity  identity
	isClosed  bool
	ready     []*attempt // taken from the engine, but not started
	running   []*attempt
	sleeping  []*attempt // delayed by Explore, in the order in which they wake
	runs      []*Run
	lines     []line // of the timeline, beside the runs
	losses    []string
	findings  findings
	fatal     error // why the test cannot continue
}

var (
	errClosed = errors.New("the engine is closed, because its test has ended")
	errGoexit = errors.New("a handler has ended its goroutine, as t.Fatal and t.Skip do")
)

// maxIdleSteps limits the timers that one Settle may pass while no handler runs.
const maxIdleSteps = 1_000_000

// New creates an engine, which is closed when the test ends. If the test has failed, the engine then logs a report.
func New(t testing.TB) *Engine {
	t.Helper()
	return NewWithConfig(t, Config{})
}

// NewWithConfig is New with settings.
func NewWithConfig(t testing.TB, config Config) *Engine {
	t.Helper()
	chosen := identity{isChosen: config.Region != "" || config.Account != ""}
	config.Region = orDefault(config.Region, defaultRegion)
	config.Account = orDefault(config.Account, defaultAccount)
	config.MaxRuns = orDefault(config.MaxRuns, 5000)
	e := &Engine{t: t, config: config, identity: chosen}
	e.changed.L = &e.mu
	if config.Listen {
		server := httptest.NewServer(http.HandlerFunc(e.serve))
		t.Cleanup(server.Close)
		e.endpoint = server.URL
	}
	t.Cleanup(e.close)
	_, e.isExplored = t.(*scenario)
	e.configure(e.chooseStart)
	e.configure(e.open)
	sharedEndpoint.add(e)
	return e
}

// chooseStart prefers the present, because handlers read the real clock. The caller holds the lock.
func (e *Engine) chooseStart() (err error) {
	text := os.Getenv("LAMBDAINVOKE_START")
	switch {
	case !e.config.Start.IsZero():
	case text != "" && text != "now":
		if e.config.Start, err = time.Parse(time.RFC3339, text); err != nil {
			return fmt.Errorf("LAMBDAINVOKE_START must be now or a date such as 2026-06-01T12:00:00Z, but is %q", text)
		}
	case e.isExplored:
		e.config.Start = e.t.(*scenario).search.start(time.Now().Truncate(time.Second))
	default:
		e.config.Start = time.Now().Truncate(time.Second)
	}
	if e.config.Start.Unix() < 0 {
		return fmt.Errorf("the clock must start in 1970 or later, but the start is %s", e.config.Start.Format(time.RFC3339))
	}
	return nil
}

// open creates the library's engine. The caller holds the lock.
func (e *Engine) open() error {
	if err := e.native.open(e.config.Region, e.config.Account, e.config.Start, e.hear); err != nil {
		return err
	}
	if s, ok := e.t.(*scenario); ok {
		return s.search.attach(&e.native)
	}
	return nil
}

func (e *Engine) close() {
	e.t.Helper()
	e.mu.Lock()
	defer e.mu.Unlock()
	// A handler must not outlive its test, which it may still call. It ends at its deadline at the latest.
	e.isClosed = true
	e.changed.Broadcast()
	for len(e.running) > 0 || len(e.sleeping) > 0 {
		if len(e.running) == 0 {
			e.wakeNext()
		}
		e.changed.Wait()
	}
	e.findings.print(e.t)
	e.printPermissions()
	if e.fatal != nil && !e.t.Failed() && !e.t.Skipped() {
		e.t.Errorf("lambdainvoke: %v", e.fatal)
	}
	if e.t.Failed() && e.native.isOpen() {
		e.t.Logf("%s", e.report())
	}
	e.native.close()
	if e.emulator != nil {
		e.emulator.transport.CloseIdleConnections()
	}
}

// locked runs f with the lock, unless the engine is closed.
func (e *Engine) locked(f func() error) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isClosed {
		return orDefault(e.fatal, errClosed)
	}
	e.identity.nUses++
	return f()
}

// do runs f with the lock, and ends the test if it fails.
func (e *Engine) do(f func() error) {
	e.t.Helper()
	switch err := e.locked(f); {
	case err == nil:
	case err == errGoexit && e.t.Failed():
		e.t.FailNow()
	case err == errGoexit && e.t.Skipped():
		e.t.SkipNow()
	default:
		e.t.Fatalf("lambdainvoke: %v", err)
	}
}

// wait drives the engine until isDone returns true. The caller holds the lock. Virtual time passes only if no handler can make progress,
// and this call does not move it beyond until.
//
// Handlers take turns, so that tests are repeatable and the race detector does not object to a handler's global variables. The next
// handler starts only when all running handlers are waiting for a response from the engine.
func (e *Engine) wait(until time.Duration, isDone func() (bool, error)) error {
	for {
		if e.fatal != nil {
			return e.fatal
		}
		if e.isClosed {
			return errClosed
		}
		e.native.runDue()
		if done, err := isDone(); done || err != nil {
			return err
		}
		switch next := min(e.native.nextDeadline(), e.nextWaking(), until); {
		case slices.ContainsFunc(e.running, (*attempt).isWorking):
			e.changed.Wait()
		case len(e.ready) > 0:
			e.startNext()
		case e.nextWaking() <= e.native.elapsed():
			e.wakeNext()
		case next == never:
			return errors.New("the engine has nothing left to do, so this call would wait for ever")
		case next == until && until <= e.native.elapsed(): // a handler waits for a later time, and drives the engine itself
			e.changed.Wait()
		default:
			e.native.advanceTo(next)
		}
	}
}

// runStep is wait for a step of the test. At its end, Explore may deliver an event of the previous step again.
func (e *Engine) runStep(until time.Duration, isDone func() (bool, error)) error {
	err := e.wait(until, isDone)
	if err == nil && e.native.endStep() {
		err = e.wait(until, isDone)
	}
	if err == nil {
		e.native.findExpired()
	}
	return err
}

func (e *Engine) isIdle() bool {
	return len(e.ready) == 0 && len(e.running) == 0 && e.nextWaking() > e.native.elapsed()
}

// Advance lets virtual time pass, and runs everything that becomes due. Advance(0) runs what is due now.
func (e *Engine) Advance(d time.Duration) {
	e.t.Helper()
	e.do(func() error {
		now := e.native.elapsed()
		if d < 0 || d >= never-now {
			return fmt.Errorf("Advance needs a duration of 0 or more, and at most 292 years in total, but got %v", d)
		}
		first, instant := len(e.runs), now
		return e.runStep(now+d, func() (bool, error) {
			if elapsed := e.native.elapsed(); elapsed != instant {
				first, instant = len(e.runs), elapsed
			}
			if len(e.running) == 0 && len(e.runs)-first > e.config.MaxRuns {
				return false, e.loopError(e.runs[first:])
			}
			return e.isIdle() && instant >= now+d, nil
		})
	})
}

// Settle lets virtual time pass until nothing is pending: no event, retry or message is left for a function. Schedules fire meanwhile, but
// do not count as pending. It ends the test if Lambda stops a recursive loop.
func (e *Engine) Settle() {
	e.t.Helper()
	e.do(func() error {
		first, steps := len(e.runs), 0
		_ = e.native.checkLoops() // an earlier loop is not this call's
		return e.runStep(never, func() (bool, error) {
			n := len(e.runs) - first
			if err := e.native.checkLoops(); err != nil {
				return false, fmt.Errorf("%w; use Advance to test what happens next%s", err, describeRuns(e.runs[first:]))
			}
			if steps++; len(e.running) == 0 && (n > e.config.MaxRuns || steps > maxIdleSteps+10*n) {
				return false, e.loopError(e.runs[first:])
			}
			return e.isIdle() && len(e.sleeping) == 0 && !e.native.isPending(), nil
		})
	})
}

func (e *Engine) loopError(runs []*Run) error {
	return fmt.Errorf("the engine is still busy after %d runs; raise Config.MaxRuns if this is not a loop%s\npending: %s",
		len(runs), describeRuns(runs), strings.Join(e.native.pendingWork(), ", "))
}

// describeRuns has a line for each function. Each line begins with a line break.
func describeRuns(runs []*Run) (text string) {
	counts, lastErr := map[string]int{}, map[string]error{}
	for _, run := range runs {
		counts[run.Function]++
		lastErr[run.Function] = orDefault(run.Err, lastErr[run.Function])
	}
	for _, name := range sortedKeys(counts) {
		text += fmt.Sprintf("\n%s ran %d times", name, counts[name])
		if lastErr[name] != nil {
			text += fmt.Sprintf(", and last failed with: %v", lastErr[name])
		}
	}
	return text
}

// Now returns the virtual time, which starts at the present, or at Config.Start. time.Now does not follow it.
func (e *Engine) Now() (now time.Time) {
	e.t.Helper()
	e.do(func() error {
		now = e.native.now()
		return nil
	})
	return now
}

// Runs returns the runs of all functions, in the order in which they started.
func (e *Engine) Runs() []Run {
	return e.runsOf(nil)
}

// Losses describes the work that was lost, such as an event that has failed for good and has no destination. It has the first 1,000 losses.
// The losses that a test has not read in this way are printed when it ends.
func (e *Engine) Losses() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.findings.forgetLosses()
	return slices.Clone(e.losses)
}

func (e *Engine) runsOf(function *Function) (runs []Run) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, run := range e.runs {
		if function == nil || run.function == function {
			runs = append(runs, *run)
		}
	}
	return runs
}

func (e *Engine) arn(service, resource string) string {
	return fmt.Sprintf("arn:aws:%s:%s:%s:%s", service, e.config.Region, e.config.Account, resource)
}

func orDefault[T comparable](value, fallback T) T {
	var zero T
	if value == zero {
		return fallback
	}
	return value
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}
