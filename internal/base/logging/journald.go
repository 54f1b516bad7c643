package logging

import (
	"bytes"
	"io"
	"os"

	"github.com/coreos/go-systemd/v22/journal"
)

// journald writes lines to systemd's journal. A line that the journal refuses goes to stderr.
type journald struct{ stderr io.Writer }

// openJournal returns stderr on a machine without a journal.
func openJournal() io.Writer {
	stderr := withoutSignal(os.Stderr)
	if !journal.Enabled() {
		return stderr
	}
	return journald{stderr}
}

func (j journald) Write(p []byte) (int, error) {
	line := string(bytes.TrimSuffix(p, []byte("\n")))
	if journal.Send(line, priority(p), map[string]string{"SYSLOG_IDENTIFIER": "cairn"}) != nil {
		return j.stderr.Write(p)
	}
	return len(p), nil
}

// priority reads the level at the start of a JSON line.
func priority(line []byte) journal.Priority {
	start := line[:min(len(line), 100)]
	switch {
	case bytes.Contains(start, []byte(`"level":"fatal"`)):
		return journal.PriCrit
	case bytes.Contains(start, []byte(`"level":"error"`)):
		return journal.PriErr
	case bytes.Contains(start, []byte(`"level":"warn"`)):
		return journal.PriWarning
	case bytes.Contains(start, []byte(`"level":"debug"`)):
		return journal.PriDebug
	}
	return journal.PriInfo
}
