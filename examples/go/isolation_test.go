package lambdainvoke_test

// All keys are invented, and no request leaves the machine. tests/packages/isolation has the cases with real SDKs.

import (
	"fmt"
	"go/build"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"lambdainvoke"
	_ "lambdainvoke/isolate"
	"lambdainvoke/testdata/a"
)

func TestTheEarlyPackagesImportOnlyWhatPrecedesThem(t *testing.T) {
	for folder, follower := range map[string]string{"internal/early": "os", "internal/proxy": "net/http"} {
		own, err := build.ImportDir(folder, 0)
		must(t, err)
		allowed, err := exec.Command("go", "list", "-f", `{{join .Deps " "}} lambdainvoke/internal/early`, follower).Output()
		must(t, err)
		for _, path := range own.Imports {
			equal(t, []any{folder, path, slices.Contains(strings.Fields(string(allowed)), path)}, []any{folder, path, true})
		}
	}
}

func TestAClientFromInitGetsThePlaceholderKey(t *testing.T) {
	output := outputOfChild(t, func() { fmt.Println(a.Variables) }, "AWS_ACCESS_KEY_ID=AKIAINVENTEDINVENTED", "AWS_PROFILE=INVENTED",
		"AWS_BEARER_TOKEN_BEDROCK=INVENTED", "AWS_CONTAINER_AUTHORIZATION_TOKEN=INVENTED", "AWS_ENDPOINT_URL_SQS=mine")
	equal(t, []any{output, strings.Contains(output, "INVENTED")}, []any{output, false})
	contains(t, output, "AWS_ACCESS_KEY_ID=testing", "AWS_REGION=us-east-1", "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull, "AWS_ENDPOINT_URL_SQS=mine")
}

func TestADeployedHandlerThatImportsSideEffectKeepsItsRole(t *testing.T) {
	output := outputOfChild(t, func() { fmt.Println(a.Variables) }, "AWS_ACCESS_KEY_ID=AKIAINVENTEDINVENTED", "AWS_LAMBDA_RUNTIME_API=127.0.0.1:9001")
	contains(t, output, "AWS_ACCESS_KEY_ID=AKIAINVENTEDINVENTED")
	equal(t, []any{output, strings.Contains(output, "127.0.0.1:9001"), strings.Count(output, "127.0.0.1")}, []any{output, true, 1})
}

func TestAChildThatIsATestHasItsOwnEndpoint(t *testing.T) {
	const parent = "http://127.0.0.1:0/parent"
	output := outputOfChild(t, func() { fmt.Println(a.Variables) }, "AWS_ENDPOINT_URL="+parent, "LAMBDAINVOKE_OWN_ENDPOINT="+parent)
	equal(t, []any{output, strings.Contains(output, parent)}, []any{output, false})
}

func TestARequestInInitIsRefused(t *testing.T) {
	contains(t, a.AtStart, "no engine is open yet")
}

func TestAHandlerReachesItsOwnEngine(t *testing.T) {
	for _, name := range []string{"a", "b", "c"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			engine := lambdainvoke.New(t)
			queue := engine.Queue("jobs")
			send := func() (string, error) {
				return a.Call("SendMessage", fmt.Sprintf(`{"QueueUrl":%q,"MessageBody":%q}`, queue.URL, name)), nil
			}
			response, err := engine.FunctionWithConfig("send", send, lambdainvoke.FunctionConfig{Timeout: time.Minute}).Invoke(nil)
			if messages := queue.Messages(); err != nil || !slices.Equal(messages, []string{name}) {
				t.Fatalf("%q, %s, %v", messages, response, err)
			}
		})
	}
}

func TestTheTestReachesOnlyASingleEngine(t *testing.T) {
	lambdainvoke.New(t).Queue("jobs")
	contains(t, a.Call("ListQueues", "{}"), "/jobs")
	lambdainvoke.New(t)
	contains(t, a.Call("ListQueues", "{}"), "2 engines are open")
}

func TestARequestThatComesBackIsRefused(t *testing.T) {
	engine := lambdainvoke.NewWithConfig(t, lambdainvoke.Config{Fallback: http.DefaultTransport})
	contains(t, a.CallService("ssm", "AmazonSSM.GetParameter", "{}"), "has come back")
	engine.UseEmulator(os.Getenv("AWS_ENDPOINT_URL"))
	contains(t, a.CallService("ssm", "AmazonSSM.GetParameter", "{}"), "has come back")
}
