// Package a stands for a handler's package with an SDK client. It reads its settings as early as a package that uses net/http can.
package a

import (
	"io"
	"net/http"
	"os"
	"strings"
)

var (
	Variables = strings.Join(os.Environ(), "\n")
	endpoint  = os.Getenv("AWS_ENDPOINT_URL")
	// AtStart is the response to a request during the initialization.
	AtStart = callAtStart()
)

// callAtStart keeps the refusal out of the output of the children that tests start.
func callAtStart() string {
	if os.Getenv("IS_CHILD") != "" {
		return ""
	}
	return Call("ListQueues", "{}")
}

// Call sends a request to SQS.
func Call(operation, input string) string {
	return CallService("sqs", "AmazonSQS."+operation, input)
}

// CallService returns the response or the error. Without a local endpoint, it sends nothing.
func CallService(service, target, input string) string {
	if !strings.HasPrefix(endpoint, "http://127.0.0.1:") {
		return "the endpoint is " + endpoint
	}
	request, err := http.NewRequest("POST", endpoint, strings.NewReader(input))
	if err != nil {
		return err.Error()
	}
	request.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=testing/20260101/us-east-1/"+service+"/aws4_request")
	request.Header.Set("X-Amz-Target", target)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	return string(body)
}
