// Package aaa reads the key as early as a package can that imports os.
package aaa

import "os"

// Key is the access key in the environment.
var Key = os.Getenv("AWS_ACCESS_KEY_ID")
