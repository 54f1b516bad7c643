// Package crash keeps a panic from being recovered.
package crash

import (
	"fmt"
	"runtime/debug"
)

// OnPanic ends the process after a panic. Defer it in code that net/http may call: that would
// recover, and the process would go on with the locks that the code holds.
func OnPanic() {
	if p := recover(); p != nil {
		go panic(fmt.Sprintf("%v\n%s", p, debug.Stack()))
		select {}
	}
}
