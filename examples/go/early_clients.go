package lambdainvoke

// This file is about SDK clients that are created before any handler runs, as in init. It warns if they have the developer's identity, and
// it serves their requests if the test imports the package isolate.

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"sync"
)

// The package isolate sets the first variable, and reads the second. It cannot import this package.
const (
	isolatedVariable = "LAMBDAINVOKE_ISOLATED"
	addressVariable  = "LAMBDAINVOKE_ISOLATED_ADDRESS"
)

var (
	credentialSetting = regexp.MustCompile(`(?m)^\s*(aws_access_key_id|credential_process|role_arn|sso_session|sso_start_url)\s*=`)
	// A test may change the environment later, but the clients from init have read it by then.
	identityAtStart = orDefault(findIdentity(), findConfiguredIdentity())
	identityWarning sync.Once
	oldSDKWarning   sync.Once
)

// findConfiguredIdentity returns the SDK's config file if that leads to credentials. A key in the environment comes first, even a false one.
func findConfiguredIdentity() string {
	home, _ := os.UserHomeDir() // without one, there is no such file
	path := orDefault(os.Getenv("AWS_CONFIG_FILE"), filepath.Join(home, ".aws", "config"))
	if os.Getenv("AWS_ACCESS_KEY_ID") != "" {
		return ""
	}
	if text, err := os.ReadFile(path); err != nil || !credentialSetting.Match(text) {
		return ""
	}
	return path
}

func warnOfIdentity() {
	if identityAtStart == "" || os.Getenv("LAMBDAINVOKE_IDENTITY_WARNING") == "off" {
		return
	}
	identityWarning.Do(func() {
		fmt.Fprintf(os.Stderr, "lambdainvoke: this process has your AWS identity from %s, so an SDK client that is created outside a handler, "+
			"as in init(), reaches your account. Add import _ \"lambdainvoke/isolate\" to a test file, "+
			"or set LAMBDAINVOKE_IDENTITY_WARNING=off if the tests are meant to use AWS.\n", identityAtStart)
	})
}

// describeOldSDK returns a warning if the SDK does not read AWS_ENDPOINT_URL, which its module config does from v1.21.0 on.
func describeOldSDK(modules []*debug.Module) string {
	for _, module := range modules {
		if module.Path != "github.com/aws/aws-sdk-go-v2/config" {
			continue
		}
		version := module.Version
		if module.Replace != nil {
			version = module.Replace.Version // a folder has none
		}
		var major, minor int
		if _, err := fmt.Sscanf(version, "v%d.%d.", &major, &minor); err == nil && (major == 0 || major == 1 && minor < 21) {
			return fmt.Sprintf("lambdainvoke: %s %s ignores AWS_ENDPOINT_URL, so its clients send their requests to AWS, with the placeholder key "+
				"of lambdainvoke/isolate. Upgrade the SDK with go get -u github.com/aws/aws-sdk-go-v2/..., or give each client engine.Client(). "+
				"LAMBDAINVOKE_IDENTITY_WARNING=off hides this warning.\n", module.Path, version)
		}
	}
	return ""
}

// warnOfOldSDK is needed because the package isolate ends the warning about the identity, so that the test looks isolated. Go may list no
// modules, as in the test of a package other than main.
func warnOfOldSDK() {
	if !isolated.isWanted || os.Getenv("LAMBDAINVOKE_IDENTITY_WARNING") == "off" {
		return
	}
	oldSDKWarning.Do(func() {
		if build, ok := debug.ReadBuildInfo(); ok {
			fmt.Fprint(os.Stderr, describeOldSDK(build.Deps))
		}
	})
}

// isolated serves the connections that the package isolate passes on. Its clients outlive each engine, and so does its port.
var isolated = isolatedServer{isWanted: os.Getenv(isolatedVariable) != ""}

type isolatedServer struct {
	isWanted bool

	mu          sync.Mutex
	isListening bool
	engines     []*Engine // the open ones
}

// add lets an engine get requests until its test ends.
func (s *isolatedServer) add(e *Engine) error {
	if !s.isWanted {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isListening {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return fmt.Errorf("cannot listen for the package isolate: %w", err)
		}
		go http.Serve(listener, s)
		os.Setenv(addressVariable, listener.Addr().String())
		s.isListening = true
	}
	s.engines = append(s.engines, e)
	e.t.Cleanup(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.engines = slices.DeleteFunc(s.engines, func(other *Engine) bool { return other == e })
	})
	return nil
}

// ServeHTTP gives a request to the engine whose handler runs, or else to the only open one.
func (s *isolatedServer) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	e := process.engine.Load()
	s.mu.Lock()
	n := len(s.engines)
	if e == nil && n == 1 {
		e = s.engines[0]
	}
	s.mu.Unlock()
	if e != nil {
		e.serve(w, request)
		return
	}
	service, _ := route(request)
	text := fmt.Sprintf("a request for %s was not sent, because no handler runs and %d engines are open; "+
		"outside a handler, use a client with engine.Client()", orDefault(service, "AWS"), n)
	(&findings{all: []finding{{Kind: refusalKind, Key: text, Text: text}}}).print()
	respondWithError(w, "lambdainvoke: "+text)
}
