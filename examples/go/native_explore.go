package lambdainvoke

// This file has the calls into the library's search (lambdainvoke-explore(3)).

/*
#include <lambdainvoke/lambdainvoke.h>

extern li_status goWrite(void *user, char *data, size_t len);

// These are private exports of the library, which lib/base/private.h describes.
void li_private_explorer_message(li_explorer *explorer, const char *message);
uint64_t li_private_explorer_start_ms(li_explorer *explorer, uint64_t wanted_ms);
uint32_t li_private_explore_http(li_invocation *invocation, const char *method, const char *host, const char *where, uint32_t possible);
li_status li_private_explore_sdk(li_engine *engine, li_invocation *invocation, const char *message, const li_writer *reply);
*/
import "C"

import (
	"bytes"
	"encoding/json"
	"math"
	"strings"
	"time"
)

// A fault is one of these, or several where it says which are possible.
type fault uint32

const (
	crash        fault = C.LI_EXPLORE_CRASH
	resend       fault = C.LI_EXPLORE_RESEND
	throttle     fault = C.LI_EXPLORE_ERROR
	lostResponse fault = C.LI_EXPLORE_LOST_RESPONSE
	delay        fault = C.LI_EXPLORE_DELAY
	pause        fault = C.LI_EXPLORE_PAUSE
	coldStart    fault = C.LI_EXPLORE_COLD_START

	delayTime = C.LI_EXPLORE_DELAY_MS * time.Millisecond
)

type search struct{ handle *C.li_explorer }

type report struct {
	Exploration
	token                 string
	findings              []string
	hasFailed, isUnstable bool
}

func newSearch(config ExploreConfig) (*search, error) {
	var s scratch
	defer s.free()
	var options C.li_explore_options
	var handle *C.li_explorer
	optional := func(text string) *C.char {
		if text == "" {
			return nil
		}
		return s.text(text)
	}
	count := func(n int, fallback C.uint32_t) C.uint32_t {
		if n == 0 {
			return fallback
		}
		return C.uint32_t(min(max(n, 0), math.MaxInt32))
	}
	C.li_explore_options_init(&options, C.sizeof_li_explore_options)
	options.only, options.skip = optional(strings.Join(config.Only, ",")), optional(strings.Join(config.Skip, ","))
	options.token, options.accept = optional(config.Replay), optional(strings.Join(config.Accept, "\n"))
	options.max_faults, options.max_scenarios = count(config.Faults, options.max_faults), count(config.Scenarios, options.max_scenarios)
	if config.Synchronous {
		options.flags |= C.LI_EXPLORE_SYNCHRONOUS
	}
	if config.AllFindings {
		options.flags |= C.LI_EXPLORE_ALL_FINDINGS
	}
	if config.StaleAnswers {
		options.flags |= C.LI_EXPLORE_STALE_ANSWERS
	}
	detail := newError()
	err := check(C.li_explorer_new(&options, &handle, detail), detail)
	return &search{handle}, err
}

func (s *search) free() { C.li_explorer_free(s.handle) }

func (s *search) next() (hasNext, isShown bool) {
	what := C.li_explorer_next(s.handle)
	return what != C.LI_EXPLORE_OVER, what == C.LI_EXPLORE_SHOW
}

// start returns the date for the current scenario's clock.
func (s *search) start(wanted time.Time) time.Time {
	return time.UnixMilli(int64(C.li_private_explorer_start_ms(s.handle, C.uint64_t(wanted.UnixMilli()))))
}

func (s *search) attach(n *native) error {
	detail := newError()
	return check(C.li_explorer_attach(s.handle, n.engine, detail), detail)
}

func (s *search) end(hasPassed bool, message string) error {
	if hasPassed {
		return check(C.li_explorer_end(s.handle, 1), nil)
	}
	var texts scratch
	defer texts.free()
	C.li_private_explorer_message(s.handle, texts.text(message))
	return check(C.li_explorer_end(s.handle, 0), nil)
}

func (s *search) report() report {
	given := C.li_explore_report{size: C.sizeof_li_explore_report}
	if err := check(C.li_explorer_report(s.handle, &given), nil); err != nil {
		return report{Exploration: Exploration{Text: err.Error()}, hasFailed: true}
	}
	return report{
		Exploration: Exploration{C.GoString(given.text), int(given.n_scenarios), int(given.n_dead_letters), given.is_complete != 0},
		token:       C.GoString(given.token),
		findings:    strings.FieldsFunc(C.GoString(given.findings), func(r rune) bool { return r == '\n' }),
		hasFailed:   given.verdict == C.LI_EXPLORE_BUG || given.verdict == C.LI_EXPLORE_FAILS,
		isUnstable:  given.verdict == C.LI_EXPLORE_UNSTABLE,
	}
}

// endStep reports whether a late duplicate has begun.
func (n *native) endStep() bool { return C.li_explore_step(n.engine) != 0 }

// exploreSDK passes a message about a call of the SDK. Only an announcement needs the invocation.
func (n *native) exploreSDK(i invocation, message map[string]any) (step sdkStep, err error) {
	var s scratch
	defer s.free()
	var reply bytes.Buffer
	text, _ := json.Marshal(message) // it has only texts, numbers and truth values
	writer := C.li_writer{write: (*[0]byte)(C.goWrite), self: s.user(&reply)}
	if err = check(C.li_private_explore_sdk(n.engine, i.handle, s.text(string(text)), &writer), nil); err == nil {
		err = json.Unmarshal(reply.Bytes(), &step)
	}
	return step, err
}

// announceHTTP is announce for a request that is not the SDK's.
func (i invocation) announceHTTP(method, host, where string, possible fault) fault {
	var s scratch
	defer s.free()
	return fault(C.li_private_explore_http(i.handle, s.text(method), s.text(host), s.text(where), C.uint32_t(possible)))
}

// announce returns the fault to carry out at a call, or 0.
func (i invocation) announce(what, where string, possible fault) fault {
	var s scratch
	defer s.free()
	return fault(C.li_explore_call(i.handle, s.text(what), s.text(where), C.uint32_t(possible)))
}

func (i invocation) extend(d time.Duration) {
	C.li_invocation_extend(i.handle, C.uint64_t(d.Milliseconds()))
}

// exit completes an invocation as if its process had been killed.
func (i invocation) exit() { C.li_invocation_exit(i.handle, 137) }
