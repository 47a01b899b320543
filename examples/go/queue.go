package lambdainvoke

// This file has shortcuts for SQS queues and their event source mappings. The AWS SDK reaches all other settings through Engine.Client.

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// A Queue is an SQS queue of the engine.
type Queue struct {
	Name string
	ARN  string
	URL  string

	engine *Engine
}

// QueueConfig has the settings of a queue. Its zero value is valid.
type QueueConfig struct {
	VisibilityTimeout time.Duration // in whole seconds (default: 30 seconds)
	DeadLetterQueue   *Queue
	MaxReceiveCount   int // receives before a message moves to the dead-letter queue (default: 3)
}

// MappingConfig has the settings of an event source mapping. Its zero value is valid.
type MappingConfig struct {
	BatchSize               int  // default: 10
	ReportBatchItemFailures bool // the handler returns an events.SQSEventResponse
}

// Queue creates a queue. It is a FIFO queue if its name ends in ".fifo".
func (e *Engine) Queue(name string) *Queue {
	e.t.Helper()
	return e.QueueWithConfig(name, QueueConfig{})
}

// QueueWithConfig is Queue with settings.
func (e *Engine) QueueWithConfig(name string, config QueueConfig) *Queue {
	e.t.Helper()
	q := &Queue{Name: name, ARN: e.arn("sqs", name), URL: "https://" + sqsHost(e.config.Region) + "/" + e.config.Account + "/" + name, engine: e}
	settings := map[string]string{"VisibilityTimeout": fmt.Sprint(orDefault(config.VisibilityTimeout, 30*time.Second).Seconds())}
	if q.isFIFO() {
		settings["FifoQueue"] = "true"
	}
	if dead := config.DeadLetterQueue; dead != nil {
		settings["RedrivePolicy"] = fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, dead.ARN, orDefault(config.MaxReceiveCount, 3))
	} else if config.MaxReceiveCount != 0 {
		e.t.Fatalf("lambdainvoke: the queue %s has a MaxReceiveCount, but no DeadLetterQueue", name)
	}
	e.sqs("CreateQueue", map[string]any{"QueueName": name, "Attributes": settings})
	return q
}

func (q *Queue) isFIFO() bool {
	return strings.HasSuffix(q.Name, ".fifo")
}

func (e *Engine) sqs(operation string, input any) {
	e.t.Helper()
	e.mustCall("/", http.Header{"X-Amz-Target": {"AmazonSQS." + operation}, "Authorization": {e.authorization("sqs")}}, input)
}

var lastDeduplicationID atomic.Int64

// Send sends one message for each body. In a FIFO queue, they all belong to the message group "default", and none is a duplicate.
func (q *Queue) Send(bodies ...string) {
	q.engine.t.Helper()
	for _, body := range bodies {
		message := map[string]string{"QueueUrl": q.URL, "MessageBody": body}
		if q.isFIFO() {
			message["MessageGroupId"] = "default"
			message["MessageDeduplicationId"] = "send-" + strconv.FormatInt(lastDeduplicationID.Add(1), 10)
		}
		q.engine.sqs("SendMessage", message)
	}
}

// Messages returns the bodies of all messages, oldest first, without receiving them. It includes messages that are in flight.
func (q *Queue) Messages() (bodies []string) {
	q.engine.t.Helper()
	q.engine.do(func() (err error) {
		bodies, err = q.engine.native.messages(q.Name)
		return err
	})
	return bodies
}

// OnQueue creates an event source mapping from the queue to the function, and returns the function.
func (f *Function) OnQueue(q *Queue, config MappingConfig) *Function {
	f.engine.t.Helper()
	mapping := map[string]any{"FunctionName": f.Name, "EventSourceArn": q.ARN, "BatchSize": orDefault(config.BatchSize, 10)}
	if config.ReportBatchItemFailures {
		mapping["FunctionResponseTypes"] = []string{"ReportBatchItemFailures"}
	}
	f.engine.mustCall("/2015-03-31/event-source-mappings/", nil, mapping)
	return f
}

// sqsHost is the host in the URLs of queues. The AWS SDK for Go sends a request to its endpoint, whatever that URL is.
func sqsHost(region string) string {
	return "sqs." + region + ".amazonaws.com"
}
