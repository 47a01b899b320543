package lambdainvoke_test

// What a test prints about lost work, refused calls and its date. No request leaves the process.

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"

	"lambdainvoke"
)

var newYear = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// outputOfChild runs a function in a process that has only these variables, because each text is printed once for the process.
func outputOfChild(t *testing.T, child func(), variables ...string) string {
	if os.Getenv("IS_CHILD") != "" {
		child()
		t.SkipNow()
	}
	command := exec.Command(os.Args[0], "-test.run", "^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$")
	command.Env = append([]string{"IS_CHILD=1", "HOME=" + t.TempDir(), "LD_LIBRARY_PATH=" + os.Getenv("LD_LIBRARY_PATH")}, variables...)
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	return string(output)
}

func TestPassingTestsPrintALossAndARefusedCallOnce(t *testing.T) {
	output := outputOfChild(t, func() {
		for range 2 {
			engine := lambdainvoke.New(t)
			engine.FunctionWithConfig("mail", func() error {
				_, _ = engine.Client().Get("https://ssm.us-east-1.amazonaws.com/")
				request, _ := http.NewRequest("POST", "https://events.us-east-1.amazonaws.com/", strings.NewReader("{}"))
				request.Header.Set("X-Amz-Target", "AWSEvents.CreateArchive")
				_, _ = engine.Client().Do(request)
				return errors.New("no mail server")
			}, patient).Send(nil)
			engine.Settle()
		}
	})
	for _, part := range []string{"Work was lost:\n  " + t.Name() + ": mail ", "A call was refused:\n", "does not serve ssm", "does not implement events CreateArchive"} {
		equal(t, []any{output, strings.Count(output, part)}, []any{output, 1})
	}
}

func TestALossAfterAnInjectedFaultIsListedButNotPrinted(t *testing.T) {
	output := outputOfChild(t, func() {
		nLosses := 0
		lambdainvoke.Explore(t, func(t testing.TB) {
			engine := lambdainvoke.New(t)
			stock := []string{"chair"}
			engine.FunctionWithConfig("once", func() { stock = stock[1:] }, patient).Send(nil)
			engine.Settle()
			nLosses += len(engine.Losses())
		})
		equal(t, nLosses > 0, true)
	})
	equal(t, output, "PASS\n")
}

func TestTheReportHasARunThatRespondsWithAFailure(t *testing.T) {
	fake := &fakeTest{TB: t, failed: true}
	_, err := lambdainvoke.NewWithConfig(fake, lambdainvoke.Config{Start: newYear}).FunctionWithConfig("api", func() (events.APIGatewayProxyResponse, error) {
		return events.APIGatewayProxyResponse{StatusCode: 500, Body: "no table"}, nil
	}, patient).Invoke(nil)
	must(t, err)
	fake.end()
	contains(t, fake.log, "api failed at 2026-01-01 00:00:00: responded with status 500", "no table", "Timeline\n  2026-01-01 00:00:00  api: responded")
}

func TestTheTimelineHasADeadLetter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "template.yaml")
	must(t, os.WriteFile(path, []byte(`
Transform: AWS::Serverless-2016-10-31
Resources:
  Dead: {Type: AWS::SQS::Queue}
  Mail:
    Type: AWS::Serverless::Function
    Properties: {FunctionName: mail-prod, Runtime: provided.al2023, CodeUri: ., Handler: bootstrap, DeadLetterQueue: {Type: SQS, TargetArn: !GetAtt Dead.Arn}}
`), 0o600))
	fake := &fakeTest{TB: t, failed: true}
	engine := lambdainvoke.NewWithConfig(fake, lambdainvoke.Config{Start: newYear})
	engine.Load(path, lambdainvoke.Handlers{"Mail": func() error { return errors.New("no mail server") }}).Function("Mail").Send(nil)
	engine.Settle()
	fake.end()
	contains(t, fake.log, "00:03:00  Mail: the event was delivered")
	equal(t, len(engine.Losses()), 0)
}

func TestAnEngineThatCannotOpenEndsItsTest(t *testing.T) {
	stopped(t, func(fake testing.TB, _ *lambdainvoke.Engine) {
		lambdainvoke.NewWithConfig(fake, lambdainvoke.Config{Account: "no account"})
	})
}

func TestEachTestHearsOfItsOwnLoss(t *testing.T) {
	output := outputOfChild(t, func() {
		for name, steps := range map[string]string{"first": "lose", "second": "lose", "expects": "lose read", "again": "lose read lose"} {
			t.Run(name, func(t *testing.T) {
				engine := lambdainvoke.New(t)
				mail := engine.FunctionWithConfig("mail", func() error { return errors.New("no mail server") }, patient)
				for _, step := range strings.Fields(steps) {
					if step == "read" {
						equal(t, len(engine.Losses()), 1)
						continue
					}
					mail.Send(nil)
					engine.Settle()
				}
			})
		}
	})
	for name, n := range map[string]int{"first": 1, "second": 1, "expects": 0, "again": 1} {
		equal(t, []any{output, name, strings.Count(output, t.Name()+"/"+name+": mail ")}, []any{output, name, n})
	}
}

func TestTheClockStartsAtThePresentUnlessItIsFixed(t *testing.T) {
	before := time.Now().Truncate(time.Second)
	now := lambdainvoke.New(t).Now()
	equal(t, !now.Before(before) && !now.After(time.Now()), true)

	t.Setenv("LAMBDAINVOKE_START", "2030-02-03T04:05:06+01:00")
	fake := &fakeTest{TB: t, failed: true}
	lambdainvoke.New(fake)
	fake.end()
	contains(t, fake.log, "The clock started at 2030-02-03T03:05:06Z")
	equal(t, lambdainvoke.NewWithConfig(t, lambdainvoke.Config{Start: newYear}).Now().Equal(newYear), true)

	contains(t, stopped(t, func(fake testing.TB, _ *lambdainvoke.Engine) {
		t.Setenv("LAMBDAINVOKE_START", "tomorrow")
		lambdainvoke.New(fake)
	}).log, `LAMBDAINVOKE_START must be now or a date such as 2026-06-01T12:00:00Z, but is "tomorrow"`)
}
