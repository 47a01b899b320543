package lambdainvoke

// Which versions of the SDK get a warning. The tests cannot link an old one, so they pass the list of modules.

import (
	"runtime/debug"
	"testing"
)

func TestAnSDKThatIgnoresTheEndpointIsWarnedOf(t *testing.T) {
	const config = "github.com/aws/aws-sdk-go-v2/config"
	for _, c := range []struct {
		module debug.Module
		isOld  bool
	}{
		{debug.Module{Path: config, Version: "v0.4.0"}, true},
		{debug.Module{Path: config, Version: "v1.9.1"}, true},
		{debug.Module{Path: config, Version: "v1.20.0"}, true},
		{debug.Module{Path: config, Version: "v1.21.0"}, false},
		{debug.Module{Path: config, Version: "v1.100.0"}, false},
		{debug.Module{Path: config, Version: "v1.9.1", Replace: &debug.Module{Version: "v1.27.0"}}, false},
		{debug.Module{Path: config, Version: "v1.9.1", Replace: &debug.Module{Path: "../config"}}, false},
		{debug.Module{Path: "github.com/aws/smithy-go", Version: "v1.9.0"}, false},
	} {
		if text := describeOldSDK([]*debug.Module{&c.module}); (text != "") != c.isOld {
			t.Errorf("%+v: %q", c.module, text)
		}
	}
}
