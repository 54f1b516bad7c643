package logging

import (
	"io"
	"os"
	"sync"
)

// open has each *Log of the process that is not closed.
var open sync.Map

// Tell writes plain text to stdout or stderr of a server, after the lines of its log. As with
// these, a reader that hangs or has gone neither blocks nor ends the process.
func Tell(to *os.File, text string) {
	for l := range open.Range {
		l.(*Log).flush()
	}
	q := &queue{out: withoutSignal(to)}
	_, _ = io.WriteString(q, text)
	q.flush()
}
