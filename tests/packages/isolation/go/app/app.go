// Package app stands for a handler's package. Its path sorts before lambdainvoke, and it makes a call while it is initialized.
package app

import (
	"context"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func init() {
	Probe("start")
}

// Probe prints the line of cases.py for a new client.
func Probe(place string, options ...func(*config.LoadOptions) error) {
	loaded, err := config.LoadDefaultConfig(context.Background(), options...)
	if err != nil {
		Print(place, "none", nil, err)
		return
	}
	Call(place, loaded)
}

// Call does the same with a given config.
func Call(place string, loaded aws.Config) {
	keys, _ := loaded.Credentials.Retrieve(context.Background())
	output, err := sqs.NewFromConfig(loaded).ListQueues(context.Background(), nil)
	if err != nil {
		Print(place, keys.AccessKeyID, nil, err)
		return
	}
	Print(place, keys.AccessKeyID, output.QueueUrls, nil)
}

// Print has the format of the line.
func Print(place, key string, names []string, err error) {
	if err != nil {
		fmt.Printf("probe %s %s %q\n", place, key, err)
		return
	}
	fmt.Println("probe", place, key, "ok", names)
}
