package lambdainvoke_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-lambda-go/lambda"
	"github.com/aws/aws-lambda-go/lambdacontext"

	"lambdainvoke"
)

// A handler's deadline is in real time, so the tests allow for a slow machine.
var patient = lambdainvoke.FunctionConfig{Timeout: 30 * time.Second}

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v, want %#v", got, want)
	}
}

func contains(t *testing.T, text any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(text), part) {
			t.Fatalf("%q is not in: %v", part, text)
		}
	}
}

// A fakeTest shows what the engine does to a test that fails.
type fakeTest struct {
	testing.TB
	mu              sync.Mutex
	log             string
	failed, skipped bool
	cleanups        []func()
}

func (f *fakeTest) with(change func())        { f.mu.Lock(); defer f.mu.Unlock(); change() }
func (f *fakeTest) Helper()                   {}
func (f *fakeTest) Cleanup(cleanup func())    { f.cleanups = append(f.cleanups, cleanup) }
func (f *fakeTest) Failed() (failed bool)     { f.with(func() { failed = f.failed }); return }
func (f *fakeTest) Skipped() (skipped bool)   { f.with(func() { skipped = f.skipped }); return }
func (f *fakeTest) Logf(s string, a ...any)   { f.with(func() { f.log += fmt.Sprintf(s, a...) + "\n" }) }
func (f *fakeTest) Errorf(s string, a ...any) { f.Logf(s, a...); f.with(func() { f.failed = true }) }
func (f *fakeTest) Fatalf(s string, a ...any) { f.Logf(s, a...); f.FailNow() }
func (f *fakeTest) FailNow()                  { f.with(func() { f.failed = true }); runtime.Goexit() }
func (f *fakeTest) SkipNow()                  { f.with(func() { f.skipped = true }); runtime.Goexit() }

// stopped runs a test that must not reach its end.
func stopped(t *testing.T, test func(testing.TB, *lambdainvoke.Engine)) *fakeTest {
	t.Helper()
	fake, reachedEnd := &fakeTest{TB: t}, make(chan bool, 1)
	go func() {
		defer close(reachedEnd)
		test(fake, lambdainvoke.NewWithConfig(fake, lambdainvoke.Config{MaxRuns: 20, Start: newYear}))
		reachedEnd <- true
	}()
	equal(t, <-reachedEnd, false)
	fake.end()
	return fake
}

func (f *fakeTest) end() {
	for _, cleanup := range f.cleanups {
		cleanup()
	}
}

type order struct{ N int }
type rawHandler struct{}

func (rawHandler) Invoke(_ context.Context, payload []byte) ([]byte, error) { return payload, nil }

func TestEverySignatureOfLambdaStart(t *testing.T) {
	t.Parallel()
	engine := lambdainvoke.New(t)
	for i, c := range []struct {
		handler any
		want    string
	}{
		{func() {}, "null"},
		{func(order) {}, "null"},
		{func() error { return nil }, "null"},
		{func(order) error { return nil }, "null"},
		{func() (int, error) { return 1, nil }, "1"},
		{func(o *order) (int, error) { return o.N, nil }, "7"},
		{func(context.Context) {}, "null"},
		{func(context.Context) error { return nil }, "null"},
		{func(context.Context) (string, error) { return "<", nil }, `"<"`},
		{func(context.Context, order) {}, "null"},
		{func(context.Context, json.RawMessage) error { return nil }, "null"},
		{func(_ context.Context, o order) (order, error) { return o, nil }, `{"N":7}`},
		{func() (io.Reader, error) { return strings.NewReader("not JSON"), nil }, "not JSON"},
		{rawHandler{}, `{"N":7}`},
		{lambda.NewHandlerWithOptions(func() (string, error) { return "<", nil }, lambda.WithSetEscapeHTML(true)), `"\u003c"`},
		{lambdainvoke.Init(func() any { return rawHandler{} }), `{"N":7}`},
	} {
		response, err := engine.FunctionWithConfig(fmt.Sprint("f", i), c.handler, patient).Invoke(order{7})
		equal(t, []any{i, string(response), err}, []any{i, c.want, nil})
	}
}

func TestContextAndEnvironmentOfParallelTests(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"a", "b", "c", "d"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			engine := lambdainvoke.NewWithConfig(t, lambdainvoke.Config{Region: "eu-west-1"})
			f := engine.FunctionWithConfig(name, func(ctx context.Context) ([]string, error) {
				lc, _ := lambdacontext.FromContext(ctx)
				if deadline, _ := ctx.Deadline(); time.Until(deadline) < time.Minute || time.Until(deadline) > 15*time.Minute {
					return nil, fmt.Errorf("the deadline is %v", deadline)
				}
				runtime.Gosched()
				return []string{lc.AwsRequestID, lc.InvokedFunctionArn, lambdacontext.FunctionName, os.Getenv("TABLE"), os.Getenv("AWS_REGION")}, ctx.Err()
			}, lambdainvoke.FunctionConfig{Timeout: 15 * time.Minute, Env: map[string]string{"TABLE": name}})
			for i := range 20 {
				engine.Advance(1000 * time.Hour)
				response, err := f.Invoke(nil)
				want, _ := json.Marshal([]string{f.Runs()[i].RequestID, f.ARN, name, name, "eu-west-1"})
				equal(t, []any{string(response), err}, []any{string(want), nil})
			}
		})
	}
}

func TestEnvironmentIsRestored(t *testing.T) {
	t.Setenv("AWS_REGION", "mine")
	engine := lambdainvoke.New(t)
	inner := engine.FunctionWithConfig("inner", func() (string, error) { return os.Getenv("OUTER"), nil }, patient)
	response, _ := engine.FunctionWithConfig("outer", func() (string, error) {
		seen, err := inner.Invoke(nil)
		return string(seen) + os.Getenv("OUTER"), err
	}, lambdainvoke.FunctionConfig{Timeout: time.Minute, Env: map[string]string{"OUTER": "1"}}).Invoke(nil)
	equal(t, []string{string(response), os.Getenv("AWS_REGION"), os.Getenv("OUTER")}, []string{`"\"\"1"`, "mine", ""})
}

func TestErrorsAndPanicsAreRetried(t *testing.T) {
	t.Parallel()
	engine := lambdainvoke.New(t)
	calls := 0
	f := engine.FunctionWithConfig("f", func() error {
		if calls++; calls%2 == 0 {
			panic("boom")
		}
		return fmt.Errorf("saving: %w", os.ErrPermission)
	}, patient)
	_, err := f.Invoke(nil)
	equal(t, errors.Is(err, os.ErrPermission), true)

	start := engine.Now()
	f.Send(nil)
	engine.Settle()
	runs := f.Runs()[1:]
	equal(t, []any{len(runs), runs[1].At.Sub(start), runs[2].At.Sub(start)}, []any{3, time.Minute, 3 * time.Minute})
	var failure *lambdainvoke.FunctionError
	equal(t, errors.As(runs[0].Err, &failure), true)
	contains(t, fmt.Sprint(failure, failure.Stack), "string: boom", "engine_test.go")

	_, err = f.Invoke([]byte("not JSON"))
	equal(t, errors.As(err, &failure), false)
	contains(t, err, "InvalidRequestContentException")
}

func TestTimeout(t *testing.T) {
	t.Parallel()
	engine, release := lambdainvoke.New(t), make(chan bool)
	defer close(release)
	for i, handler := range []any{func(ctx context.Context) { <-ctx.Done() }, func() { <-release }} {
		start := engine.Now()
		_, err := engine.FunctionWithConfig(fmt.Sprint("f", i), handler, lambdainvoke.FunctionConfig{Timeout: 20 * time.Millisecond}).Invoke(nil)
		contains(t, err, "Sandbox.Timedout", "0.02 seconds")
		equal(t, engine.Now().Sub(start), 20*time.Millisecond)
	}
}

func TestQueues(t *testing.T) {
	t.Parallel()
	for suffix, want := range map[string][]string{"": {"bad"}, ".fifo": {"bad", "3"}} {
		engine := lambdainvoke.New(t)
		dead := engine.Queue("dead" + suffix)
		queue := engine.QueueWithConfig("orders"+suffix, lambdainvoke.QueueConfig{DeadLetterQueue: dead, MaxReceiveCount: 2})
		f := engine.FunctionWithConfig("f", func(event events.SQSEvent) (response events.SQSEventResponse, _ error) {
			for _, message := range event.Records {
				if message.Body == "bad" || suffix != "" && response.BatchItemFailures != nil {
					response.BatchItemFailures = append(response.BatchItemFailures, events.SQSBatchItemFailure{ItemIdentifier: message.MessageId})
				}
			}
			return response, nil
		}, patient).OnQueue(queue, lambdainvoke.MappingConfig{ReportBatchItemFailures: true})
		queue.Send("1", "bad", "3")
		engine.Advance(29 * time.Second)
		equal(t, []any{len(f.Runs()), queue.Messages()}, []any{1, want})
		engine.Settle()
		equal(t, []any{len(f.Runs()), len(queue.Messages()), dead.Messages()}, []any{2, 0, want})
	}
}

func TestAHandlerEndsTheTest(t *testing.T) {
	t.Parallel()
	for _, drive := range []func(*lambdainvoke.Engine, *lambdainvoke.Function){
		func(_ *lambdainvoke.Engine, f *lambdainvoke.Function) { _, _ = f.Invoke(nil) },
		func(e *lambdainvoke.Engine, f *lambdainvoke.Function) { f.Send(nil); e.Settle() },
		func(e *lambdainvoke.Engine, f *lambdainvoke.Function) {
			_, _ = e.FunctionWithConfig("outer", func() { _, _ = f.Invoke(nil) }, patient).Invoke(nil)
		},
	} {
		fake := stopped(t, func(t testing.TB, e *lambdainvoke.Engine) {
			drive(e, e.FunctionWithConfig("f", func() { t.Fatalf("wrong order") }, patient))
		})
		equal(t, []any{fake.failed, strings.Count(fake.log, "wrong order")}, []any{true, 1})
		fake = stopped(t, func(t testing.TB, e *lambdainvoke.Engine) { drive(e, e.FunctionWithConfig("f", t.SkipNow, patient)) })
		equal(t, []bool{fake.failed, fake.skipped}, []bool{false, true})
	}
}

func TestMistakesAreExplained(t *testing.T) {
	t.Parallel()
	type engine = *lambdainvoke.Engine
	const template = "example/template.yaml"
	broken := filepath.Join(t.TempDir(), "broken.yaml")
	equal(t, os.WriteFile(broken, []byte("Resources:\n  Q:\n    Type: AWS::SQS::Queue\n    Properties:\n      QueueName: !Ref Nothing\n"), 0o600), nil)
	loop := func(e engine) {
		queue := e.Queue("q")
		e.FunctionWithConfig("again", func() { queue.Send("1") }, patient).OnQueue(queue, lambdainvoke.MappingConfig{})
		queue.Send("1")
	}
	for want, test := range map[string]func(engine){
		"must be a function":                    func(e engine) { e.Function("f", 7) },
		"only a context.Context and an event":   func(e engine) { e.Function("f", func(int, int) {}) },
		"must return nothing, an error":         func(e engine) { e.Function("f", func() int { return 1 }) },
		`cannot create the function "a b"`:      func(e engine) { e.Function("a b", func() {}) },
		"but got -1s":                           func(e engine) { e.Advance(-time.Second) },
		"InvalidParameterValue":                 func(e engine) { e.Queue("a b") },
		"again ran 21 times":                    func(e engine) { loop(e); e.Settle() },
		"still busy after 21 runs":              func(e engine) { loop(e); e.Advance(time.Hour) },
		"cannot load missing.yaml":              func(e engine) { e.Load("missing.yaml", nil) },
		"broken.yaml:5":                         func(e engine) { e.Load(broken, nil) },
		"Stag":                                  func(e engine) { e.LoadWithParameters(template, nil, map[string]string{"Stag": "x"}) },
		`"Wroker"; it has: Intake, Report, Wor`: func(e engine) { e.Load(template, lambdainvoke.Handlers{"Wroker": func() {}}) },
		`no queue "Worker"; it has: Dead, Orde`: func(e engine) { e.Load(template, nil).Queue("Worker") },
		"Worker was invoked, but has no handle": func(e engine) { e.Load(template, nil).Queue("Orders").Send("1"); e.Settle() },
		"f failed at 2026-01-01 00:00:00: string: boom\ngoroutine": func(e engine) {
			_, _ = e.FunctionWithConfig("f", func() { panic("boom") }, patient).Invoke(nil)
			e.Advance(-1)
		},
	} {
		contains(t, stopped(t, func(_ testing.TB, e engine) { test(e) }).log, want)
	}
}

func TestTheRoutesOfTheServerAreReachable(t *testing.T) {
	t.Parallel()
	engine := lambdainvoke.New(t)
	engine.Queue("orders")
	response, err := engine.Client().Get("http://localhost/_lambdainvoke/queues")
	equal(t, err, nil)
	body, _ := io.ReadAll(response.Body)
	contains(t, string(body), `"orders"`)
}

type teapot struct{}

func (teapot) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusTeapot, Body: http.NoBody}, nil
}

func TestOtherHostsAreNeverContacted(t *testing.T) {
	t.Parallel()
	_, err := lambdainvoke.New(t).Client().Get("http://service.invalid/")
	contains(t, err, "does not serve service.invalid", "Config.Fallback")
	response, err := lambdainvoke.NewWithConfig(t, lambdainvoke.Config{Fallback: teapot{}}).Client().Get("http://service.invalid/")
	equal(t, []any{response.StatusCode, err}, []any{http.StatusTeapot, nil})
}

func TestAHandlerInvokesFromManyGoroutines(t *testing.T) {
	t.Parallel()
	engine := lambdainvoke.New(t)
	inner := engine.FunctionWithConfig("inner", runtime.Gosched, patient)
	stuck := engine.FunctionWithConfig("stuck", func(ctx context.Context) { <-ctx.Done() }, lambdainvoke.FunctionConfig{Timeout: time.Millisecond})
	_, err := engine.FunctionWithConfig("outer", func() error {
		results := make(chan error)
		for range 30 {
			inner.Send(nil)
			go func() { _, err := inner.Invoke(nil); results <- err }()
		}
		var err error
		for range 30 {
			err = errors.Join(err, <-results)
		}
		if _, late := stuck.Invoke(nil); !errors.Is(late, context.DeadlineExceeded) {
			return fmt.Errorf("stuck returned %v", late)
		}
		return err
	}, patient).Invoke(nil)
	engine.Settle()
	equal(t, []any{err, len(inner.Runs())}, []any{nil, 60})
}

func TestConcurrentInvocations(t *testing.T) {
	t.Parallel()
	engine := lambdainvoke.New(t)
	f := engine.FunctionWithConfig("f", func(n int) (int, error) { runtime.Gosched(); return n, nil }, patient)
	g := engine.FunctionWithConfig("g", func() {}, patient)
	var group sync.WaitGroup
	for n := range 50 {
		g.Send(nil)
		group.Add(1)
		go func() {
			defer group.Done()
			if response, err := f.Invoke(n); err != nil || string(response) != fmt.Sprint(n) {
				t.Errorf("call %d returned %s, %v", n, response, err)
			}
		}()
	}
	group.Wait()
	engine.Settle()
	equal(t, len(g.Runs()), 50)
}

func TestAHandlerDoesNotSeeTheProfilesOfTheDeveloper(t *testing.T) {
	names := []string{"AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_SESSION_TOKEN"}
	for _, name := range names {
		t.Setenv(name, "AKIAINVENTEDINVENTED")
	}
	var seen []string
	config := patient
	config.Env = map[string]string{"AWS_CONFIG_FILE": "given"}
	_, err := lambdainvoke.New(t).FunctionWithConfig("show", func() {
		for _, name := range names {
			seen = append(seen, os.Getenv(name))
		}
	}, config).Invoke(nil)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, seen, []string{"testing", "", "given", os.DevNull, "testing"})
}
