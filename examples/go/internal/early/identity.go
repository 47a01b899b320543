// Package early takes the developer's AWS identity out of the environment, and points the SDKs at a port of this process, before any
// other package can look. lib/kit/isolation.c has the same rules.
//
// Of the packages whose imports are initialized, Go initializes the first in the order of their paths. This one imports only what syscall
// has initialized. It therefore precedes os, and so each package that reads the environment. Do not add an import.
package early

import "syscall"

var (
	isOn = readSwitch()
	// IsIsolated is false if the user has asked for AWS, and in a function's runtime, whose handler may import SideEffect.
	IsIsolated = isOn && variable("AWS_LAMBDA_RUNTIME_API") == ""
)

// removed has the variables that lead to an identity, and those with which an SDK ignores or rejects AWS_ENDPOINT_URL.
var removed = []string{
	"AWS_SECURITY_TOKEN", "AWS_ACCESS_KEY", "AWS_SECRET_KEY", "AMAZON_ACCESS_KEY_ID", "AMAZON_SECRET_ACCESS_KEY", "AMAZON_SESSION_TOKEN",
	"AWS_CREDENTIAL_EXPIRATION", "AWS_CREDENTIAL_FILE", "AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_WEB_IDENTITY_TOKEN_FILE",
	"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN",
	"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "AWS_BEARER_TOKEN_BEDROCK",
	"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "AWS_USE_FIPS_ENDPOINT", "AWS_USE_DUALSTACK_ENDPOINT",
}

func init() {
	if !IsIsolated {
		return
	}
	for name, value := range Replacements() {
		SetVariable(name, value)
	}
	if variable("AWS_REGION") == "" { // a hidden profile may have had it
		SetVariable("AWS_REGION", chooseRegion())
		SetVariable("AWS_DEFAULT_REGION", chooseRegion())
	}
	openEndpoint()
}

// Replacements returns the values that hide the identity which the environment has now. An empty one removes its variable.
func Replacements() map[string]string {
	if !isOn {
		return nil
	}
	values := map[string]string{
		"AWS_CONFIG_FILE":             "/dev/null", // a profile that the code names would take precedence over the key
		"AWS_SHARED_CREDENTIALS_FILE": "/dev/null",
		"BOTO_CONFIG":                 "/dev/null",
		"AWS_EC2_METADATA_DISABLED":   "true",
	}
	for _, name := range removed {
		values[name] = ""
	}
	if !isKeyOfEmulator(variable("AWS_ACCESS_KEY_ID")) {
		values["AWS_ACCESS_KEY_ID"] = "testing"
		values["AWS_SECRET_ACCESS_KEY"] = "testing"
		values["AWS_SESSION_TOKEN"] = "" // an emulator would reject it beside a key that the test sets later
	}
	return values
}

func readSwitch() bool {
	value := variable("LAMBDAINVOKE_USE_AWS")
	if value != "" && value != "0" && value != "1" {
		warn(`lambdainvoke: LAMBDAINVOKE_USE_AWS must be 1 or 0, but is "` + value + `", so the tests do not use AWS`)
	}
	return value != "1"
}

// isKeyOfEmulator relies on AWS accepting only keys of its own form, and none of the examples in its documentation.
func isKeyOfEmulator(key string) bool {
	start := key[:min(len(key), len("AKIA"))]
	end := key[max(len(key)-len("EXAMPLE"), 0):]
	return key != "" && start != "AKIA" && start != "ASIA" || end == "EXAMPLE"
}

func chooseRegion() string {
	if region := variable("AWS_DEFAULT_REGION"); region != "" {
		return region
	}
	return "us-east-1"
}

func variable(name string) string {
	value, _ := syscall.Getenv(name)
	return value
}

// SetVariable removes the variable if value is empty. Both calls fail only for a malformed name.
func SetVariable(name, value string) {
	if value == "" {
		_ = syscall.Unsetenv(name)
		return
	}
	_ = syscall.Setenv(name, value)
}

func warn(text string) {
	_, _ = syscall.Write(syscall.Stderr, []byte(text+"\n"))
}
