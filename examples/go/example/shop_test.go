package shop

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"lambdainvoke"
)

func load(t *testing.T) (*lambdainvoke.Engine, *lambdainvoke.App) {
	t.Parallel()
	engine := lambdainvoke.New(t)
	shop := New(aws.Config{Region: "us-east-1", HTTPClient: engine.Client()})
	return engine, engine.Load("template.yaml", lambdainvoke.Handlers{"Intake": shop.Intake, "Worker": shop.Worker, "Report": func() {}})
}

func TestAnOrderPassesThreeFunctions(t *testing.T) {
	engine, app := load(t)
	response, err := engine.Client().Post(app.Resource("ServerlessHttpApi").URL+"/orders", "application/json", strings.NewReader(`{"id":"7"}`))
	if err != nil || response.StatusCode != http.StatusAccepted {
		t.Fatal(response, err)
	}
	engine.Settle()

	var path []string
	for _, run := range engine.Runs() {
		path = append(path, run.Function)
	}
	if !slices.Equal(path, []string{"Intake", "Worker", "Report"}) || string(app.Function("Report").Runs()[0].Event) != `{"id":"7"}` {
		t.Fatal(path)
	}
}

func TestABadOrderBecomesADeadLetter(t *testing.T) {
	engine, app := load(t)
	app.Queue("Orders").Send("not JSON")
	engine.Settle()

	var syntax *json.SyntaxError
	if runs := app.Function("Worker").Runs(); len(runs) != 3 || !errors.As(runs[2].Err, &syntax) {
		t.Fatal(runs)
	}
	if dead := app.Queue("Dead").Messages(); !slices.Equal(dead, []string{"not JSON"}) {
		t.Fatal(dead)
	}
}

func TestHandlersThatCreateTheirOwnClients(t *testing.T) {
	t.Parallel()
	engine := lambdainvoke.NewWithConfig(t, lambdainvoke.Config{Listen: true})
	worker := lambdainvoke.Init(func() any {
		// config.LoadDefaultConfig reads the same variables.
		endpoint, keys := os.Getenv("AWS_ENDPOINT_URL"), credentials.NewStaticCredentialsProvider(os.Getenv("AWS_ACCESS_KEY_ID"), "secret", "")
		return New(aws.Config{Region: os.Getenv("AWS_REGION"), BaseEndpoint: &endpoint, Credentials: keys}).Worker
	})
	app := engine.Load("template.yaml", lambdainvoke.Handlers{"Worker": worker, "Report": func() {}})
	app.Queue("Orders").Send(`{"id":"7"}`)
	engine.Settle()
	if runs := engine.Runs(); len(runs) != 2 || runs[0].Err != nil {
		t.Fatal(runs)
	}
}

func TestAMonthOfReports(t *testing.T) {
	engine, app := load(t)
	engine.Advance(30 * 24 * time.Hour)
	if n := len(app.Function("Report").Runs()); n != 30 {
		t.Fatal(n)
	}
}

func TestALongPollTakesVirtualTime(t *testing.T) {
	engine, app := load(t)
	client := sqs.NewFromConfig(aws.Config{Region: "us-east-1", HTTPClient: engine.Client(), Credentials: credentials.NewStaticCredentialsProvider("a", "b", "")})
	start := engine.Now()
	_, err := client.ReceiveMessage(context.Background(), &sqs.ReceiveMessageInput{QueueUrl: &app.Queue("Dead").URL, WaitTimeSeconds: 20})
	if took := engine.Now().Sub(start); err != nil || took != 20*time.Second {
		t.Fatal(took, err)
	}

	var missing *types.QueueDoesNotExist
	if _, err := client.GetQueueUrl(context.Background(), &sqs.GetQueueUrlInput{QueueName: aws.String("nothing")}); !errors.As(err, &missing) {
		t.Fatal(err)
	}
}

func TestAQueueHasTheURLThatItHasOnAWS(t *testing.T) {
	engine := lambdainvoke.New(t)
	queue := engine.Queue("jobs")
	client := sqs.NewFromConfig(aws.Config{Region: "us-east-1", HTTPClient: engine.Client()})
	found, err := client.GetQueueUrl(context.Background(), &sqs.GetQueueUrlInput{QueueName: &queue.Name})
	if err != nil {
		t.Fatal(err)
	}
	if *found.QueueUrl != queue.URL || !strings.HasPrefix(queue.URL, "https://sqs.us-east-1.amazonaws.com/") {
		t.Fatalf("the URLs are %s and %s", *found.QueueUrl, queue.URL)
	}
}
