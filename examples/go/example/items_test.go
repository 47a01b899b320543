package shop

// These tests explore handlers that use DynamoDB or S3. They need moto's server in the variable EMULATOR, and reset it.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	s3types "github.com/aws/aws-sdk-go-v2/service/s3/types"

	"lambdainvoke"
)

// invocations has the code for each invocation of a handler.
type invocations []func(context.Context, *dynamodb.Client) (any, error)

type item = map[string]types.AttributeValue

var table = aws.String("items")

func itemOf(namesAndTexts ...string) item {
	made := item{}
	for pair := range slices.Chunk(namesAndTexts, 2) {
		made[pair[0]] = &types.AttributeValueMemberS{Value: pair[1]}
	}
	return made
}

func colorOf(found item) string {
	if color, ok := found["color"].(*types.AttributeValueMemberS); ok {
		return color.Value
	}
	return "none"
}

func paint(ctx context.Context, db *dynamodb.Client, key, color string) error {
	_, err := db.PutItem(ctx, &dynamodb.PutItemInput{TableName: table, Item: itemOf("key", key, "color", color)})
	return err
}

func readColor(ctx context.Context, db *dynamodb.Client, isConsistent bool) (string, error) {
	output, err := db.GetItem(ctx, &dynamodb.GetItemInput{TableName: table, Key: itemOf("key", "a"), ConsistentRead: &isConsistent})
	if err != nil {
		return "", err
	}
	return colorOf(output.Item), nil
}

// exploreItems compares the outcome of each scenario. That has the results of the invocations, the final color of the item a,
// and the records of the table's stream.
func exploreItems(t *testing.T, config lambdainvoke.ExploreConfig, work invocations, want ...string) {
	t.Helper()
	emulator := os.Getenv("EMULATOR")
	if emulator == "" {
		t.Skip("EMULATOR does not name an emulator")
	}
	var outcomes []string
	defer func() {
		if t.Skipped() {
			t.Error("the order of the calls and the stream's batches differs between runs")
		}
	}()
	lambdainvoke.ExploreWithConfig(t, config, func(t testing.TB) {
		response, err := http.Post(emulator+"/moto-api/reset", "", nil)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		engine := lambdainvoke.NewWithConfig(t, lambdainvoke.Config{Region: "eu-west-1"}).UseEmulator(emulator)
		db := dynamodb.NewFromConfig(configFor(engine))
		var results, records []string
		app := engine.LoadWithConfig("items.yaml", lambdainvoke.Handlers{
			"Work": func(ctx context.Context, i int) (any, error) { return work[i](ctx, db) },
			"Audit": func(event events.DynamoDBEvent) {
				for _, record := range event.Records {
					records = append(records, record.EventName)
				}
			},
		}, lambdainvoke.LoadConfig{Permissions: lambdainvoke.PermissionsEnforce})
		second := engine.Function("second", func(ctx context.Context, i int) (any, error) { return work[i](ctx, db) })
		for i, function := range []*lambdainvoke.Function{app.Function("Work"), second}[:len(work)] {
			result, err := function.Invoke(i)
			if err != nil {
				t.Fatal(err)
			}
			results = append(results, string(result))
		}
		engine.Settle()
		color, err := readColor(context.Background(), db, false)
		if err != nil || len(app.Warnings) > 0 {
			t.Fatal(err, app.Warnings)
		}
		outcomes = append(outcomes, fmt.Sprint(results, " ", color, " ", records))
	})
	if !slices.Equal(outcomes, want) {
		t.Fatalf("got %q, want %q", outcomes, want)
	}
}

func only(fault string) lambdainvoke.ExploreConfig {
	return lambdainvoke.ExploreConfig{Only: []string{fault}}
}

// The proxy starts the second read while the stale one has removed the item, and gives it time to overtake.
func TestAStaleReadDoesNotAffectAnotherGoroutine(t *testing.T) {
	emulator, _ := url.Parse(os.Getenv("EMULATOR"))
	if emulator == nil || emulator.Host == "" {
		t.Skip("EMULATOR does not name an emulator")
	}
	begin := make(chan bool, 2)
	proxy := httputil.NewSingleHostReverseProxy(emulator)
	proxy.ModifyResponse = func(response *http.Response) error {
		if strings.HasSuffix(response.Request.Header.Get("X-Amz-Target"), ".DeleteItem") {
			begin <- true
			time.Sleep(100 * time.Millisecond)
		}
		return nil
	}
	server := httptest.NewServer(proxy)
	defer server.Close()
	t.Setenv("EMULATOR", server.URL)
	work := invocations{func(ctx context.Context, db *dynamodb.Client) (any, error) {
		consistent := make(chan string)
		go func() {
			<-begin
			color, _ := readColor(ctx, db, true)
			consistent <- color
		}()
		painted := paint(ctx, db, "a", "red")
		color, err := readColor(ctx, db, false)
		begin <- true
		return color + " " + <-consistent, errors.Join(painted, err)
	}}
	exploreItems(t, only("stale_read"), work, `["red red"] red [INSERT]`, `["none red"] red [INSERT]`)
}

func TestAReadMissesAWriteUnlessItIsConsistent(t *testing.T) {
	work := invocations{func(ctx context.Context, db *dynamodb.Client) (any, error) {
		err := errors.Join(paint(ctx, db, "a", "red"), paint(ctx, db, "a", "blue"))
		weak, weakErr := readColor(ctx, db, false)
		strong, strongErr := readColor(ctx, db, true)
		return weak + " " + strong, errors.Join(err, weakErr, strongErr)
	}}
	exploreItems(t, only("stale_read"), work, `["blue blue"] blue [INSERT MODIFY]`, `["red blue"] blue [INSERT MODIFY]`,
		`["none blue"] blue [INSERT MODIFY]`)
}

func TestAGlobalIndexMissesANewItem(t *testing.T) {
	work := invocations{func(ctx context.Context, db *dynamodb.Client) (any, error) {
		if err := paint(ctx, db, "a", "red"); err != nil {
			return nil, err
		}
		output, err := db.Query(ctx, &dynamodb.QueryInput{TableName: table, IndexName: aws.String("colors"),
			KeyConditionExpression: aws.String("color = :c"), ExpressionAttributeValues: itemOf(":c", "red")})
		if err != nil {
			return nil, err
		}
		return output.Count, nil
	}}
	exploreItems(t, only("stale_read"), work, "[1] red [INSERT]", "[0] red [INSERT]")
}

func TestAnInvocationThatOnlyAnswersIsStaleOnRequest(t *testing.T) {
	work := invocations{
		func(ctx context.Context, db *dynamodb.Client) (any, error) { return nil, paint(ctx, db, "a", "red") },
		func(ctx context.Context, db *dynamodb.Client) (any, error) { return readColor(ctx, db, false) },
	}
	config := only("stale_read")
	exploreItems(t, config, work, `[null "red"] red [INSERT]`)
	config.StaleAnswers = true
	exploreItems(t, config, work, `[null "red"] red [INSERT]`, `[null "none"] red [INSERT]`)
}

func TestABatchReadLeavesAKeyUnprocessed(t *testing.T) {
	work := invocations{func(ctx context.Context, db *dynamodb.Client) (any, error) {
		if err := errors.Join(paint(ctx, db, "a", "red"), paint(ctx, db, "b", "red")); err != nil {
			return nil, err
		}
		keys := types.KeysAndAttributes{Keys: []item{itemOf("key", "a"), itemOf("key", "b")}}
		output, err := db.BatchGetItem(ctx, &dynamodb.BatchGetItemInput{RequestItems: map[string]types.KeysAndAttributes{*table: keys}})
		if err != nil {
			return nil, err
		}
		return []int{len(output.Responses[*table]), len(output.UnprocessedKeys[*table].Keys)}, nil
	}}
	exploreItems(t, only("partial_failure"), work, "[[2,0]] red [INSERT INSERT]", "[[1,1]] red [INSERT INSERT]")
}

func TestATransactionIsCancelled(t *testing.T) {
	work := invocations{func(ctx context.Context, db *dynamodb.Client) (any, error) {
		put := &types.Put{TableName: table, Item: itemOf("key", "a", "color", "red")}
		_, err := db.TransactWriteItems(ctx, &dynamodb.TransactWriteItemsInput{TransactItems: []types.TransactWriteItem{{Put: put}}})
		var cancelled *types.TransactionCanceledException
		if errors.As(err, &cancelled) {
			return cancelled.CancellationReasons[0].Code, nil
		}
		return "done", err
	}}
	exploreItems(t, only("partial_failure"), work, `["done"] red [INSERT]`, `["TransactionConflict"] none []`)
}

func TestDeleteObjectsLeavesItsLastObject(t *testing.T) {
	if os.Getenv("EMULATOR") == "" {
		t.Skip("EMULATOR does not name an emulator")
	}
	var outcomes []string
	lambdainvoke.ExploreWithConfig(t, only("partial_failure"), func(t testing.TB) {
		engine := lambdainvoke.NewWithConfig(t, lambdainvoke.Config{Region: "eu-west-1"}).UseEmulator(os.Getenv("EMULATOR"))
		client, bucket := s3.NewFromConfig(configFor(engine)), engine.Load("files.yaml", lambdainvoke.Handlers{"Index": func() {}}).Resource("Uploads").Name
		result, err := engine.FunctionWithConfig("clean", func(ctx context.Context) (string, error) {
			objects := []s3types.ObjectIdentifier{{Key: aws.String("a")}, {Key: aws.String("b")}}
			output, err := client.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: &bucket, Delete: &s3types.Delete{Objects: objects}})
			if err != nil {
				return "", err
			}
			return fmt.Sprint(len(output.Deleted), len(output.Errors)), nil
		}, lambdainvoke.FunctionConfig{Timeout: time.Minute}).Invoke(nil)
		outcomes = append(outcomes, fmt.Sprintf("%s %v", result, err))
	})
	if want := []string{`"2 0" <nil>`, `"1 1" <nil>`}; !slices.Equal(outcomes, want) {
		t.Fatalf("got %q, want %q", outcomes, want)
	}
}
