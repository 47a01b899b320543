// Package shop has the handlers of template.yaml. They know nothing about lambdainvoke.
package shop

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/lambda"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// Shop has the clients that the handlers share.
type Shop struct {
	SQS    *sqs.Client
	Lambda *lambda.Client
}

// New creates the clients.
func New(config aws.Config) *Shop {
	return &Shop{SQS: sqs.NewFromConfig(config), Lambda: lambda.NewFromConfig(config)}
}

// Intake puts the body of a request into the queue of orders.
func (s *Shop) Intake(ctx context.Context, request events.APIGatewayV2HTTPRequest) (events.APIGatewayV2HTTPResponse, error) {
	_, err := s.SQS.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: aws.String(os.Getenv("ORDERS_URL")), MessageBody: &request.Body})
	return events.APIGatewayV2HTTPResponse{StatusCode: http.StatusAccepted}, err
}

// Worker validates each order, and passes it to the function Report.
func (s *Shop) Worker(ctx context.Context, event events.SQSEvent) error {
	for _, message := range event.Records {
		var order struct{ ID string }
		if err := json.Unmarshal([]byte(message.Body), &order); err != nil {
			return fmt.Errorf("message %s: %w", message.MessageId, err)
		}
		output, err := s.Lambda.Invoke(ctx, &lambda.InvokeInput{FunctionName: aws.String(os.Getenv("REPORT_FUNCTION")), Payload: []byte(message.Body)})
		if err != nil {
			return err
		}
		if output.FunctionError != nil {
			return fmt.Errorf("order %s: %s", order.ID, output.Payload)
		}
	}
	return nil
}
