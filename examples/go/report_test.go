package lambdainvoke_test

// What a test prints about lost work, refused calls and the developer's identity. All keys are invented, and no request leaves the process.

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-lambda-go/events"

	"lambdainvoke"
)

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
	for _, part := range []string{"Work was lost:\n  mail ", "A call was refused:\n", "does not serve ssm", "does not implement events CreateArchive"} {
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
	_, err := lambdainvoke.New(fake).FunctionWithConfig("api", func() (events.APIGatewayProxyResponse, error) {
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
	engine := lambdainvoke.New(fake)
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

func TestARealIdentityIsWarnedOfOnce(t *testing.T) {
	const key = "AWS_ACCESS_KEY_ID=AKIAINVENTEDINVENTED"
	homeWith := func(name, text string) string {
		home := t.TempDir()
		must(t, os.Mkdir(filepath.Join(home, ".aws"), 0o700))
		must(t, os.WriteFile(filepath.Join(home, ".aws", name), []byte("[default]\n"+text), 0o600))
		return "HOME=" + home
	}
	for name, c := range map[string]struct {
		variables []string
		nWarnings int
	}{
		"none":        {nil, 0},
		"key":         {[]string{key}, 1},
		"placeholder": {[]string{"AWS_ACCESS_KEY_ID=test"}, 0},
		"off":         {[]string{key, "LAMBDAINVOKE_IDENTITY_WARNING=off"}, 0},
		"credentials": {[]string{homeWith("credentials", "aws_access_key_id = invented")}, 1},
		"program":     {[]string{homeWith("config", "credential_process = false")}, 1},
		"region":      {[]string{homeWith("config", "region = eu-west-1")}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			output := outputOfChild(t, func() {
				t.Setenv("AWS_ACCESS_KEY_ID", "testing") // too late for a client from init
				lambdainvoke.New(t)
				lambdainvoke.New(t)
			}, c.variables...)
			equal(t, []any{output, strings.Count(output, "has your AWS identity")}, []any{output, c.nWarnings})
		})
	}
}
