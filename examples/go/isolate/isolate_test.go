package isolate_test

// All keys are invented, and no request leaves the machine.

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
	"lambdainvoke/isolate/testdata/a"
)

func contains(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Fatalf("%q is not in: %s", part, text)
	}
}

func TestItImportsOnlyNetAndOS(t *testing.T) {
	own, err := build.ImportDir(".", 0)
	if err != nil || !slices.Equal(own.Imports, []string{"net", "os"}) {
		t.Fatal(own.Imports, err)
	}
}

func TestAClientFromInitGetsThePlaceholderKey(t *testing.T) {
	if os.Getenv("IS_CHILD") != "" {
		lambdainvoke.New(t)
		fmt.Println(a.Variables)
		return
	}
	command := exec.Command(os.Args[0], "-test.run", t.Name())
	command.Env = []string{"IS_CHILD=1", "LD_LIBRARY_PATH=" + os.Getenv("LD_LIBRARY_PATH"), "AWS_ACCESS_KEY_ID=AKIAINVENTEDINVENTED",
		"AWS_PROFILE=INVENTED", "AWS_BEARER_TOKEN_BEDROCK=INVENTED", "AWS_CONTAINER_AUTHORIZATION_TOKEN=INVENTED", "AWS_ENDPOINT_URL_SQS=INVENTED"}
	output, err := command.CombinedOutput()
	if err != nil || strings.Contains(string(output), "INVENTED") || strings.Contains(string(output), "your AWS identity") {
		t.Fatalf("%v: %s", err, output)
	}
	for _, part := range []string{"AWS_ACCESS_KEY_ID=testing", "AWS_REGION=us-east-1", "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "A call was refused"} {
		contains(t, string(output), part)
	}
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
