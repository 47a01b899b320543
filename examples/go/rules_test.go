package lambdainvoke_test

// This file runs the cases of tests/data/rules.json, which the Python and Node.js packages run too.

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"

	"lambdainvoke"
)

type rule struct {
	Name, Template, Function, Error string
	Kind, LookUp, Finds             string
	Request                         string
	Authorizers                     *bool
	IAM                             *lambdainvoke.IAM
	Claims, Event                   map[string]any
	Status                          int
	Variables                       map[string]*string
	Send                            string
	AdvanceFirst                    bool
	Runs                            int

	folder   string
	handlers lambdainvoke.Handlers
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func matches(t *testing.T, text, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		t.Fatalf("%q does not match %q", text, pattern)
	}
}

func showEnvironment() (events.APIGatewayProxyResponse, error) {
	return events.APIGatewayProxyResponse{StatusCode: 200, Body: "\n" + strings.Join(os.Environ(), "\n")}, nil
}

func eachRule(t *testing.T, kind string, check func(*testing.T, rule)) {
	var table map[string]json.RawMessage
	var templates map[string]json.RawMessage
	var rules []rule
	text, err := os.ReadFile("../../tests/data/rules.json")
	must(t, err)
	must(t, json.Unmarshal(text, &table))
	must(t, json.Unmarshal(table["templates"], &templates))
	must(t, json.Unmarshal(table[kind], &rules))
	for _, r := range rules {
		t.Run(r.Name, func(t *testing.T) {
			var template struct {
				Resources map[string]struct{ Type string }
			}
			r.folder, r.handlers = t.TempDir(), lambdainvoke.Handlers{}
			must(t, os.WriteFile(filepath.Join(r.folder, "template.json"), templates[r.Template], 0o600))
			must(t, json.Unmarshal(templates[r.Template], &template))
			for id, resource := range template.Resources {
				if strings.HasSuffix(resource.Type, "Function") {
					r.handlers[id] = showEnvironment
				}
			}
			check(t, r)
		})
	}
}

func (r rule) load(engine *lambdainvoke.Engine) *lambdainvoke.App {
	return engine.LoadWithConfig(r.folder, r.handlers, lambdainvoke.LoadConfig{NoAuthorizers: r.Authorizers != nil && !*r.Authorizers})
}

// run checks that the test is stopped if there is a pattern for that error, and only then.
func (r rule) run(t *testing.T, pattern string, test func(testing.TB, *lambdainvoke.Engine)) {
	t.Helper()
	if pattern == "" {
		test(t, lambdainvoke.New(t))
		return
	}
	fake := stopped(t, func(fake testing.TB, _ *lambdainvoke.Engine) { test(fake, lambdainvoke.New(fake)) })
	matches(t, fake.log, pattern)
}

func TestTwoStacksOfCDKWithTheSameConstruct(t *testing.T) {
	folder := t.TempDir()
	stack := `{"Resources": {"Jobs0123ABCD": {"Type": "AWS::SQS::Queue"}}}`
	for _, name := range []string{"Orders", "Users"} {
		must(t, os.WriteFile(filepath.Join(folder, name+".template.json"), []byte(stack), 0o600))
	}
	app := lambdainvoke.New(t).Load(folder, nil)
	matches(t, app.Queue("Jobs").Name+" "+app.Queue("Users-Jobs").Name, "^Jobs0123ABCD Users-Jobs0123ABCD$")
}

func TestTheRulesForNames(t *testing.T) {
	eachRule(t, "names", func(t *testing.T, r rule) {
		var name, pattern string
		if r.Finds == "" {
			pattern = "the template has no " + r.Kind
		}
		r.run(t, pattern, func(_ testing.TB, engine *lambdainvoke.Engine) {
			switch app := r.load(engine); r.Kind {
			case "function":
				name = app.Function(r.LookUp).Name
			case "queue":
				name = app.Queue(r.LookUp).Name
			default:
				name = app.Resource(r.LookUp).Name
			}
		})
		equal(t, name, r.Finds)
	})
}

func TestTheRulesForRequests(t *testing.T) {
	eachRule(t, "requests", func(t *testing.T, r rule) {
		var status int
		var runs []lambdainvoke.Run
		method, path, _ := strings.Cut(r.Request, " ")
		request, err := http.NewRequest(method, path, nil)
		must(t, err)
		r.run(t, r.Error, func(t testing.TB, engine *lambdainvoke.Engine) {
			response, err := r.load(engine).ClientAs(lambdainvoke.Caller{IAM: r.IAM, Claims: r.Claims}).Do(request)
			if err != nil {
				t.Fatalf("%v", err)
			}
			status, runs = response.StatusCode, engine.Runs()
		})
		equal(t, status, r.Status)
		if r.Function == "" {
			equal(t, len(runs), 0)
			return
		}
		equal(t, []any{len(runs), runs[0].Function}, []any{1, r.Function})
		for path, expected := range r.Event {
			var value any
			must(t, json.Unmarshal(runs[0].Event, &value))
			for _, name := range strings.Split(path, ".") {
				object, _ := value.(map[string]any)
				value = object[name]
			}
			equal(t, []any{path, value}, []any{path, expected})
		}
	})
}

func TestTheRulesForVariables(t *testing.T) {
	t.Setenv("AWS_EXECUTION_ENV", "")
	os.Unsetenv("AWS_EXECUTION_ENV")
	eachRule(t, "variables", func(t *testing.T, r rule) {
		var response events.APIGatewayProxyResponse
		text, err := r.load(lambdainvoke.New(t)).Function(r.Function).Invoke(struct{}{})
		must(t, err)
		must(t, json.Unmarshal(text, &response))
		for name, pattern := range r.Variables {
			_, rest, isSet := strings.Cut(response.Body, "\n"+name+"=")
			equal(t, []any{name, isSet}, []any{name, pattern != nil})
			if value, _, _ := strings.Cut(rest, "\n"); isSet {
				matches(t, value, "^"+*pattern+"$")
			}
		}
	})
}

func TestTheRulesForSettle(t *testing.T) {
	eachRule(t, "settle", func(t *testing.T, r rule) {
		var used *lambdainvoke.Engine
		r.run(t, r.Error, func(_ testing.TB, engine *lambdainvoke.Engine) {
			used = engine
			r.load(engine).Function(r.Send).Send(struct{}{})
			if r.AdvanceFirst {
				engine.Advance(time.Minute)
			}
			engine.Settle()
		})
		equal(t, len(used.Runs()), r.Runs)
	})
}
