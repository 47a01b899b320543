package lambdainvoke

// This file writes the report of a failed test: the failed runs, a timeline, and lost and pending work. It has no output of handlers,
// because they print to that of the test.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	maxLosses     = 1000    // the first ones are kept
	maxLines      = 100_000 // the same
	shownFailures = 10
	shownLines    = 40 // of each section
)

// A line is an entry of the timeline that is no run.
type line struct {
	at          time.Time
	text        string
	nRunsBefore int
}

// note adds a line to the timeline. The caller holds the lock.
func (e *Engine) note(text string) {
	if len(e.lines) < maxLines {
		e.lines = append(e.lines, line{e.native.now(), text, len(e.runs)})
	}
}

// hear is called by the library, and so under the lock.
func (e *Engine) hear(n news) {
	e.note(n.text)
	if n.isLoss && len(e.losses) < maxLosses {
		e.losses = append(e.losses, n.text)
	}
	if n.isLoss && !n.isInjected {
		e.findings.addOnce(finding{Kind: lossKind, Key: n.key, Text: n.text})
	}
}

// problemOf says why a run counts as failed, or returns "". A handler can also report a failure in its response.
func problemOf(run *Run) string {
	if run.Err != nil {
		return run.Err.Error()
	}
	var result struct {
		BatchItemFailures []json.RawMessage
		StatusCode        int
	}
	_ = json.Unmarshal(run.Result, &result) // any other response reports no failure
	if n := len(result.BatchItemFailures); n > 0 {
		return "reported " + count(n, "failed record")
	}
	if result.StatusCode >= 500 {
		return fmt.Sprint("responded with status ", result.StatusCode)
	}
	return ""
}

func (e *Engine) describeFailures() (texts []string) {
	failed := slices.DeleteFunc(slices.Clone(e.runs), func(run *Run) bool { return problemOf(run) == "" })
	for _, run := range failed[:min(len(failed), shownFailures)] {
		detail := fmt.Sprintf("response: %.500s\n", run.Result)
		if failure, ok := run.Err.(*FunctionError); ok {
			detail = failure.Stack
		}
		texts = append(texts, fmt.Sprintf("%s failed at %s: %s\n%sevent: %.500s", run.Function, run.At.Format(time.DateTime), problemOf(run), detail, run.Event))
	}
	if len(failed) > shownFailures {
		texts = append(texts, fmt.Sprintf("%d more runs failed", len(failed)-shownFailures))
	}
	return texts
}

func (e *Engine) listTimeline() (texts []string) {
	lines := e.lines
	for i := 0; i <= len(e.runs); i++ {
		for ; len(lines) > 0 && lines[0].nRunsBefore == i; lines = lines[1:] {
			texts = append(texts, lines[0].at.Format(time.DateTime)+"  "+lines[0].text)
		}
		if i < len(e.runs) {
			run := e.runs[i]
			outcome, _, _ := strings.Cut(orDefault(problemOf(run), "ok"), "\n")
			texts = append(texts, fmt.Sprintf("%s  %s: %.120s", run.At.Format(time.DateTime), run.Function, outcome))
		}
	}
	texts = append(texts, e.listDeliveries()...)
	n := len(time.DateTime)
	slices.SortStableFunc(texts, func(a, b string) int { return strings.Compare(a[:n], b[:n]) })
	return texts
}

// listDeliveries has the timeline's lines for the failed events that a destination or a dead-letter queue has taken.
func (e *Engine) listDeliveries() (texts []string) {
	response, err := e.exchange(context.Background(), "GET", "/_lambdainvoke/journal", http.Header{}, nil)
	if err != nil {
		e.t.Logf("lambdainvoke: cannot read the journal: %v", err)
		return nil
	}
	for journal := json.NewDecoder(response.Body); ; {
		var entry struct {
			At            time.Time
			Fn, Step, Why string
		}
		if journal.Decode(&entry) != nil {
			return texts
		}
		if entry.Step == "delivered" {
			texts = append(texts, fmt.Sprintf("%s  %s: the event was delivered (%s)", entry.At.Format(time.DateTime), e.labelOf(entry.Fn), entry.Why))
		}
	}
}

// report needs the library's engine. The caller holds the lock.
func (e *Engine) report() string {
	var pending []string
	notes := slices.Clone(e.identity.notes)
	for _, work := range e.native.listWaiting() {
		if name := e.labelOf(work.function); work.isPending {
			pending = append(pending, name+": "+work.what)
		} else {
			notes = append(notes, name+" has "+work.what)
		}
	}
	for _, app := range e.findings.apps {
		notes = append(notes, app.Warnings...)
	}
	headline := fmt.Sprintf("lambdainvoke: %s until %s", count(len(e.runs), "run"), e.native.now().Format(time.DateTime))
	notes = append(notes, "The clock started at "+e.config.Start.UTC().Format(time.RFC3339Nano)+". Config.Start or LAMBDAINVOKE_START sets that date.")
	return strings.Join(slices.Concat(
		[]string{headline},
		e.describeFailures(),
		section("Timeline", e.listTimeline()),
		section("Lost work", e.losses),
		section("Still pending (Settle would go on)", pending),
		section("Notes", notes),
	), "\n")
}

// labelOf returns the logical ID of a function, if it has one.
func (e *Engine) labelOf(name string) string {
	for _, app := range e.findings.apps {
		if id := app.aliases["function"][name]; id != "" {
			return id
		}
	}
	return orDefault(name, "the engine")
}

// section shortens a long list to its beginning and its end. An empty one gives no text.
func section(title string, lines []string) []string {
	if len(lines) == 0 {
		return nil
	}
	if n := len(lines); n > shownLines {
		gap := fmt.Sprintf("... %s ...", count(n-shownLines, "more line"))
		lines = slices.Concat(lines[:shownLines/2], []string{gap}, lines[n-shownLines/2:])
	}
	return []string{title + "\n  " + strings.Join(lines, "\n  ")}
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
