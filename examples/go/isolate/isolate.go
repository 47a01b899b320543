// Package isolate keeps a process away from the developer's AWS account. Importing the package lambdainvoke does that too.
package isolate

import _ "lambdainvoke/internal/proxy" // which imports the package early
