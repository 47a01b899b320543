package lambdainvoke

// This file runs a handler on a goroutine of its own, as aws-lambda-go's runtime would, and gives the engine its outcome.

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-lambda-go/lambda"
	"github.com/aws/aws-lambda-go/lambda/messages"
	"github.com/aws/aws-lambda-go/lambdacontext"

	"lambdainvoke/internal/early"
)

// A Run is one call of a handler. Each retry is a run of its own.
type Run struct {
	Function  string // the function's logical ID, or else its name
	RequestID string
	At        time.Time // when it started, in virtual time
	Event     json.RawMessage
	Result    json.RawMessage // nil if it failed
	Err       error           // nil, or a *FunctionError

	function *Function
}

// An attempt is an invocation that has not been completed yet.
type attempt struct {
	invocation
	function   *Function
	run        *Run
	env        map[string]string
	waits      int      // unanswered requests of its handler
	heir       *attempt // took over those requests when this attempt ended
	handler    func() any
	wakesAt    time.Duration // after a delay of Explore
	hasCrashed bool
}

func (a *attempt) isWorking() bool { return a.waits == 0 }

type attemptKey struct{}

// beginWait notes that a handler waits for the engine, and returns a function that takes the note back. If the request was made without the
// handler's context, the newest handler is taken for its sender. A wrong guess only lets the next handler start early.
func (e *Engine) beginWait(ctx context.Context) (end func()) {
	if len(e.running) == 0 {
		return func() {}
	}
	a, _ := ctx.Value(attemptKey{}).(*attempt)
	if !slices.Contains(e.running, a) {
		a = e.running[len(e.running)-1]
	}
	a.waits++
	return sync.OnceFunc(func() {
		for a.heir != nil {
			a = a.heir
		}
		a.waits--
	})
}

func (e *Engine) startNext() {
	a := e.ready[0]
	e.ready = e.ready[1:]
	_ = a.function.poll() // it fails only if the function has been deleted
	if a.function.handler == nil {
		e.fatal = fmt.Errorf("%s was invoked, but has no handler; add it to the Handlers that you pass to Load", a.function.label)
		return
	}
	a.run = &Run{Function: a.function.label, RequestID: a.requestID, At: e.native.now(), Event: []byte(a.payload), function: a.function}
	a.env = e.environment(a)
	e.runs = append(e.runs, a.run)
	f := a.function
	// An execution environment has one invocation at a time, so an invocation that overlaps a delayed one needs its own.
	isBusy := slices.ContainsFunc(e.sleeping, func(other *attempt) bool { return other.function == f })
	if isBusy || e.isExplored && f.isWarm && a.announce("an invocation", "", coldStart) == coldStart {
		f.forgetInit()
	}
	a.handler, f.isWarm = f.handler, f.init != nil
	e.add(a)
	go e.runHandler(a)
}

// add gives the process to a handler.
func (e *Engine) add(a *attempt) {
	if len(e.running) == 0 {
		process.Lock()
	}
	e.running = append(e.running, a)
	process.become(a)
}

// remove gives the process back to the handler that ran before, or to other engines.
func (e *Engine) remove(a *attempt) {
	i := slices.Index(e.running, a)
	if i > 0 {
		a.heir = e.running[i-1]
		a.heir.waits += a.waits
	}
	e.running = slices.Delete(e.running, i, i+1)
	if n := len(e.running); n > 0 {
		process.become(e.running[n-1])
	} else {
		process.restore()
		process.engine.Store(nil)
		process.Unlock()
	}
	e.changed.Broadcast()
}

func (e *Engine) runHandler(a *attempt) {
	deadline := time.Now().Add(a.remaining)
	ctx, cancel := context.WithDeadline(context.WithValue(context.Background(), attemptKey{}, a), deadline)
	defer cancel()
	// Go cannot stop a goroutine. A handler that ignores its deadline is left behind, and its result is discarded.
	defer context.AfterFunc(ctx, func() { e.finish(a, nil, nil, true) })()

	var result []byte
	failure := &FunctionError{Type: "Runtime.ExitError", Message: errGoexit.Error(), cause: errGoexit} // unless the handler returns
	defer func() {
		if value := recover(); value != nil {
			failure = describe(value)
			failure.Stack = string(debug.Stack())
		}
		e.finish(a, result, failure, !time.Now().Before(deadline))
	}()

	lc := lambdacontext.LambdaContext{AwsRequestID: a.requestID, InvokedFunctionArn: a.arn}
	if a.clientContext != "" {
		if err := json.Unmarshal([]byte(a.clientContext), &lc.ClientContext); err != nil {
			failure = describe(fmt.Errorf("cannot decode the client context: %w", err))
			return
		}
	}
	ctx = context.WithValue(lambdacontext.NewContext(ctx, &lc), "x-amzn-trace-id", a.trace) // the key of aws-lambda-go
	response, err := lambda.NewHandler(a.handler()).Invoke(ctx, []byte(a.payload))
	if err != nil {
		failure = describe(err)
		return
	}
	result, failure = bytes.Clone(response), nil
}

// describe names an error or the value of a panic as aws-lambda-go does.
func describe(value any) *FunctionError {
	cause, _ := value.(error)
	if own, ok := value.(messages.InvokeResponse_Error); ok {
		return &FunctionError{Type: own.Type, Message: own.Message, cause: cause}
	}
	t := reflect.TypeOf(value)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if cause != nil {
		return &FunctionError{Type: t.Name(), Message: cause.Error(), cause: cause}
	}
	return &FunctionError{Type: t.Name(), Message: fmt.Sprint(value)}
}

// finish completes an invocation. Only the first call for an attempt has an effect.
func (e *Engine) finish(a *attempt, result []byte, failure *FunctionError, isLate bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.waitUntilAwake(a) // Explore may have delayed another goroutine of the handler
	if !slices.Contains(e.running, a) {
		return
	}
	e.remove(a)
	if a.hasCrashed {
		a.exit()
		a.run.Err = &FunctionError{Type: "Runtime.ExitError", Message: "the scenario injects a crash", cause: errCrashed}
		return
	}
	if err := e.checkResponse(a.function, result); err != nil {
		e.fatal = err
	}
	response := result
	if failure != nil {
		response, _ = json.Marshal(failure)
		if failure.cause == errGoexit {
			e.fatal = errGoexit
		}
	}
	if isLate {
		a.timeOut()
	}
	if isLate || !a.respond(response, failure != nil) {
		message := fmt.Sprintf("Task timed out after %.2f seconds", a.remaining.Seconds())
		failure = &FunctionError{Type: "Sandbox.Timedout", Message: message, cause: context.DeadlineExceeded}
	}
	if failure != nil {
		a.run.Err = failure
		if strings.Contains(failure.Message, "failed to get shared config profile") {
			e.t.Logf("lambdainvoke: %s does not see the profiles in ~/.aws, as on AWS; to use your account, set LAMBDAINVOKE_USE_AWS=1", a.function.Name)
		}
	} else {
		a.run.Result = result
	}
}

func (e *Engine) environment(a *attempt) map[string]string {
	env := map[string]string{"_X_AMZN_TRACE_ID": a.trace}
	if e.endpoint != "" {
		env["AWS_ENDPOINT_URL"] = e.endpoint
	}
	var settings attributes
	_ = json.Unmarshal([]byte(a.attributes), &settings) // the engine has validated them
	maps.Copy(env, a.variables)
	maps.Copy(env, settings.Environment.Variables)
	return env
}

// process is the global state that each function has for itself on AWS. An engine holds its lock while any of its handlers runs, so the
// handlers of parallel tests take turns.
var process processState

type processState struct {
	sync.Mutex
	undo   []func()
	engine atomic.Pointer[Engine] // whose handler runs; it may be read without the lock
}

func (p *processState) become(a *attempt) {
	p.restore()
	p.engine.Store(a.function.engine)
	for name, value := range early.Replacements() { // the test may have loaded an identity meanwhile, as from .env
		if os.Getenv(name) == value {
			continue
		}
		p.keepVariable(name)
		early.SetVariable(name, value)
	}
	if os.Getenv("AWS_ACCESS_KEY_ID") == "testing" { // a function on AWS always has a token
		p.keepVariable("AWS_SESSION_TOKEN")
		os.Setenv("AWS_SESSION_TOKEN", "testing")
	}
	for name, value := range a.env {
		p.keepVariable(name)
		os.Setenv(name, value)
	}
	assign(p, &lambdacontext.FunctionName, a.function.Name)
	assign(p, &lambdacontext.FunctionVersion, a.version)
	assign(p, &lambdacontext.MemoryLimitInMB, a.memoryMB)
	assign(p, &lambdacontext.LogGroupName, a.env["AWS_LAMBDA_LOG_GROUP_NAME"])
	assign(p, &lambdacontext.LogStreamName, a.env["AWS_LAMBDA_LOG_STREAM_NAME"])
}

// keepVariable lets restore undo the next change of a variable.
func (p *processState) keepVariable(name string) {
	if old, isSet := os.LookupEnv(name); isSet {
		p.undo = append(p.undo, func() { os.Setenv(name, old) })
	} else {
		p.undo = append(p.undo, func() { os.Unsetenv(name) })
	}
}

func assign[T any](p *processState, variable *T, value T) {
	old := *variable
	p.undo = append(p.undo, func() { *variable = old })
	*variable = value
}

func (p *processState) restore() {
	for i := len(p.undo) - 1; i >= 0; i-- {
		p.undo[i]()
	}
	p.undo = nil
}
