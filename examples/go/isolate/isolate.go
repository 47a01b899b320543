// Package isolate keeps a test's process away from the developer's AWS account. Import it in one test file of each tested package:
//
//	import _ "lambdainvoke/isolate"
//
// An SDK client that init or a package variable creates with config.LoadDefaultConfig then gets a placeholder key, and its requests reach
// the engine whose handler runs. While none runs, they reach the only open engine, and fail if there are none or several.
//
// Clients with their own endpoint or credentials keep those. A hand-written aws.Config ignores AWS_ENDPOINT_URL, and so still addresses AWS.
// So do the AWS SDK for Go v1, and v2 before November 2023.
package isolate

// Of the packages whose imports are initialized, Go initializes the first in the order of their paths. With only these imports, this one
// therefore precedes net/http, and so the SDK and each package that uses it. Do not add an import.
import (
	"net"
	"os"
)

// The package lambdainvoke reads the first variable, and sets the second to the address of its engines.
const (
	isolatedVariable = "LAMBDAINVOKE_ISOLATED"
	addressVariable  = "LAMBDAINVOKE_ISOLATED_ADDRESS"
)

const refusal = "a request for AWS was not sent, because no engine is open yet; make the call in the handler, and not in init()"

// The variables with these prefixes lead to an identity or to another endpoint.
var removedPrefixes = []string{
	"AWS_ACCESS_KEY", "AWS_SECRET_", "AWS_SECURITY_TOKEN", "AWS_BEARER_TOKEN_", "AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_CONTAINER_",
	"AWS_WEB_IDENTITY_", "AWS_ENDPOINT_URL", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "AWS_USE_FIPS_ENDPOINT", "AWS_USE_DUALSTACK_ENDPOINT",
	addressVariable,
}

func init() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic("lambdainvoke/isolate: cannot listen on the loopback interface: " + err.Error())
	}
	removeVariables()
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID":           "testing",
		"AWS_SECRET_ACCESS_KEY":       "testing",
		"AWS_SESSION_TOKEN":           "testing",
		"AWS_CONFIG_FILE":             os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
		"AWS_EC2_METADATA_DISABLED":   "true",
		"AWS_REGION":                  chooseRegion(),
		"AWS_ENDPOINT_URL":            "http://" + listener.Addr().String(),
		isolatedVariable:              "1",
	} {
		os.Setenv(name, value)
	}
	go accept(listener)
}

func removeVariables() {
	for _, variable := range os.Environ() {
		name := nameOf(variable)
		for _, prefix := range removedPrefixes {
			if len(name) >= len(prefix) && name[:len(prefix)] == prefix {
				os.Unsetenv(name)
			}
		}
	}
}

func nameOf(variable string) string {
	for i, c := range variable {
		if c == '=' {
			return variable[:i]
		}
	}
	return variable
}

// chooseRegion has a default, because the profile that may have had a region is hidden.
func chooseRegion() string {
	for _, name := range []string{"AWS_REGION", "AWS_DEFAULT_REGION"} {
		if region := os.Getenv(name); region != "" {
			return region
		}
	}
	return "us-east-1"
}

// accept closes the listener after an error, so that clients fail instead of waiting.
func accept(listener net.Listener) {
	defer listener.Close()
	for {
		client, err := listener.Accept()
		if err != nil {
			os.Stderr.WriteString("lambdainvoke/isolate: " + err.Error() + "\n")
			return
		}
		go passOn(client.(*net.TCPConn))
	}
}

// passOn copies a connection to the engines' port and back, until either side closes it.
func passOn(client *net.TCPConn) {
	defer client.Close()
	address := os.Getenv(addressVariable)
	if address == "" {
		refuse(client)
		return
	}
	server, err := net.Dial("tcp", address)
	if err != nil {
		os.Stderr.WriteString("lambdainvoke/isolate: " + err.Error() + "\n")
		return
	}
	go func() {
		defer server.Close()
		_, _ = server.(*net.TCPConn).ReadFrom(client) // the client sees an error as the end of its connection
	}()
	_, _ = client.ReadFrom(server)
}

// refuse responds with a status that the SDK does not retry. It waits for the request, because net/http drops an earlier response, and it
// reads to the end, because closing with unread data would reset the connection.
func refuse(client *net.TCPConn) {
	buffer := make([]byte, 4096)
	_, err := client.Read(buffer)
	if err != nil {
		return
	}
	if firstRefusal() {
		os.Stderr.WriteString("A call was refused:\n  " + refusal + "\n")
	}
	_, err = client.Write([]byte("HTTP/1.1 501 Not Implemented\r\nX-Amzn-ErrorType: NotImplemented\r\nConnection: close\r\n\r\n" +
		`{"message":"lambdainvoke: ` + refusal + `"}`))
	_ = client.CloseWrite()
	for err == nil {
		_, err = client.Read(buffer)
	}
}

var hasRefused = make(chan struct{}, 1) // stands in for sync.Once

func firstRefusal() bool {
	select {
	case hasRefused <- struct{}{}:
		return true
	default:
		return false
	}
}
