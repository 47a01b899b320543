package lambdainvoke

// This file runs a test once for each scenario of the library's search. faults.go carries out the faults of a handler's calls.

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// ExploreConfig has the settings of a search. Its zero value is valid.
type ExploreConfig struct {
	Faults    int // the most faults in one scenario, up to 3 (default: 1)
	Scenarios int // the budget (default: 200)
	// Only and Skip have names of faults, such as duplicate, crash and stale_read. The guide to exploring lists them all.
	// A release, such as "0.5", stands for the faults that it had. Without Only, all faults are on.
	Only, Skip []string
	// Synchronous also injects crashes and errors into invocations whose result goes straight to the test.
	Synchronous bool
	// Replay is the token of the only scenario to run (default: the environment variable LAMBDAINVOKE_REPLAY).
	Replay string
	// AllFindings goes on after a failure, and reports each distinct finding once.
	AllFindings bool
	// Accept has the findings that do not fail the test, such as "crash: Notify: ses SendEmail". A failure prints the text to paste.
	Accept []string
	// StaleAnswers also makes reads stale in an invocation that changes nothing, and whose result goes straight to the test.
	StaleAnswers bool
}

// An Exploration describes a search that has found no bug.
type Exploration struct {
	Text        string // the summary, which Explore also logs
	Scenarios   int    // how many ran
	DeadLetters int    // how many failed after a fault sent an event to a dead-letter queue or failure destination
	IsComplete  bool   // all possible scenarios ran
}

// Explore calls a test once without faults, and then once for each fault that can happen on AWS. The test must create its engine
// with the testing.TB that it gets, and all its other state too. If it fails in a scenario, t fails with that scenario's messages.
// If it passes, but does something different when it runs again, t is skipped.
func Explore(t testing.TB, test func(t testing.TB)) Exploration {
	t.Helper()
	return ExploreWithConfig(t, ExploreConfig{}, test)
}

// ExploreWithConfig is Explore with settings.
func ExploreWithConfig(t testing.TB, config ExploreConfig, test func(t testing.TB)) Exploration {
	t.Helper()
	config.Replay = orDefault(config.Replay, os.Getenv("LAMBDAINVOKE_REPLAY"))
	search, err := newSearch(config)
	if err != nil {
		t.Fatalf("lambdainvoke: %v", err)
	}
	defer search.free()
	var first *scenario
	for {
		hasNext, isShown := search.next()
		if !hasNext {
			break
		}
		s := &scenario{TB: t, search: search, isShown: isShown}
		s.run(test)
		first = orDefault(first, s)
		if s == first && s.Skipped() {
			t.Skip(s.reason)
		}
		if err := search.end(!s.Failed(), s.onlyMessage()); err != nil {
			t.Fatalf("lambdainvoke: %v", err)
		}
	}
	report := search.report()
	if report.token != "" {
		variables := "LAMBDAINVOKE_REPLAY=" + report.token
		if start := os.Getenv("LAMBDAINVOKE_START"); start != "" {
			variables += " LAMBDAINVOKE_START=" + start
		}
		report.Text += fmt.Sprintf("\nTo run only this scenario: %s go test -run %s", variables, patternOf(t.Name()))
	}
	if len(report.findings) > 0 {
		report.Text += fmt.Sprintf("\nTo accept what was found, set in the ExploreConfig: Accept: %#v", slices.Concat(config.Accept, report.findings))
	}
	isSuspect := first.Failed() || config.Replay != ""
	if report.hasFailed || report.isUnstable && isSuspect {
		t.Fatal(report.Text)
	}
	if report.isUnstable {
		t.Skip(report.Text)
	}
	t.Log(report.Text)
	return report.Exploration
}

// patternOf returns the argument of -run that selects one test, quoted for a shell.
func patternOf(name string) string {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
	return "'" + strings.ReplaceAll(pattern, "'", `'\''`) + "'"
}

// A scenario stands in for the test's testing.TB. It keeps its failure to itself, and logs only if it is the one to be shown.
type scenario struct {
	testing.TB
	search  *search
	isShown bool

	mu                   sync.Mutex
	cleanups             []func()
	hasFailed, isSkipped bool
	reason               string // of a skip
	message              string // of the last failure
	nMessages            int
}

func (s *scenario) run(test func(testing.TB)) {
	s.call(func() { test(s) })
	for cleanup := s.popCleanup(); cleanup != nil; cleanup = s.popCleanup() {
		s.call(cleanup)
	}
}

// call uses a goroutine, because FailNow ends one.
func (s *scenario) call(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if value := recover(); value != nil {
				stack := make([]byte, 8192)
				s.Errorf("panic: %v\n%s", value, stack[:runtime.Stack(stack, false)])
			}
		}()
		f()
	}()
	<-done
}

func (s *scenario) popCleanup() (cleanup func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.cleanups); n > 0 {
		cleanup, s.cleanups = s.cleanups[n-1], s.cleanups[:n-1]
	}
	return cleanup
}

func (s *scenario) Cleanup(cleanup func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cleanups = append(s.cleanups, cleanup)
}

func (s *scenario) Fail() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasFailed = true
}

func (s *scenario) Failed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hasFailed
}

func (s *scenario) Skipped() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isSkipped && !s.hasFailed
}

func (s *scenario) Skip(args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isSkipped, s.reason = true, strings.TrimSuffix(fmt.Sprintln(args...), "\n")
	runtime.Goexit()
}

func (s *scenario) SkipNow()                         { s.Skip() }
func (s *scenario) Skipf(format string, args ...any) { s.Skip(fmt.Sprintf(format, args...)) }

func (s *scenario) FailNow() {
	s.Fail()
	runtime.Goexit()
}

func (s *scenario) Log(args ...any) {
	s.TB.Helper()
	if s.isShown {
		s.TB.Log(args...)
	}
}

func (s *scenario) Logf(format string, args ...any) {
	s.TB.Helper()
	s.Log(fmt.Sprintf(format, args...))
}

func (s *scenario) Error(args ...any) {
	s.TB.Helper()
	s.Log(args...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasFailed, s.message = true, strings.TrimSpace(fmt.Sprintln(args...))
	s.nMessages++
}

// onlyMessage is empty after several failures, so that accepting one of them does not hide the others.
func (s *scenario) onlyMessage() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nMessages > 1 {
		return ""
	}
	return s.message
}

func (s *scenario) Errorf(format string, args ...any) {
	s.TB.Helper()
	s.Error(fmt.Sprintf(format, args...))
}

func (s *scenario) Fatal(args ...any) {
	s.TB.Helper()
	s.Error(args...)
	s.FailNow()
}

func (s *scenario) Fatalf(format string, args ...any) {
	s.TB.Helper()
	s.Fatal(fmt.Sprintf(format, args...))
}
