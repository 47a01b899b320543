// The probe of cases.py in Go.
package probe

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	v1 "github.com/aws/aws-sdk-go/aws"
	"github.com/aws/aws-sdk-go/aws/session"
	dynamodbv1 "github.com/aws/aws-sdk-go/service/dynamodb"
	sqsv1 "github.com/aws/aws-sdk-go/service/sqs"

	"aaa.example/probe/aaa"
	"aaa.example/probe/app"
	"lambdainvoke"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestWithAnEngine(t *testing.T) {
	engine := lambdainvoke.New(t)
	engine.Queue("of-engine")
	app.Print("early", aaa.Key, nil, nil)
	app.Probe("test")
	_, err := engine.FunctionWithConfig("probe", func() { app.Probe("handler") }, lambdainvoke.FunctionConfig{Timeout: 15 * time.Minute}).Invoke(nil)
	must(t, err)
	done := make(chan struct{})
	go func() {
		defer close(done)
		app.Probe("thread")
	}()
	<-done
	child := exec.Command("sh", "-c", "$CLIENT child")
	child.Stdout, child.Stderr = os.Stdout, os.Stderr
	must(t, child.Run())
	app.Probe("profile", config.WithSharedConfigProfile("work"))
}

func TestWithoutOne(t *testing.T) {
	app.Probe("after")
	response, err := http.Get("https://other.example/")
	must(t, err)
	defer response.Body.Close()
	_, err = io.Copy(os.Stdout, response.Body)
	must(t, err)
}

func TestClientsThatIgnoreTheEndpoint(t *testing.T) {
	old := session.Must(session.NewSession(v1.NewConfig().WithRegion("us-east-1")))
	keys, err := old.Config.Credentials.Get()
	must(t, err)
	queues, err := sqsv1.New(old).ListQueues(nil)
	app.Print("v1", keys.AccessKeyID, v1.StringValueSlice(queues.QueueUrls), err)
	tables, err := dynamodbv1.New(old).ListTables(nil)
	app.Print("v1-dynamodb", keys.AccessKeyID, v1.StringValueSlice(tables.TableNames), err)
	given := credentials.NewStaticCredentialsProvider(keys.AccessKeyID, keys.SecretAccessKey, "")
	app.Call("by-hand", aws.Config{Region: "us-east-1", Credentials: given, RetryMaxAttempts: 1})
}
