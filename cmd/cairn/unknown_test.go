package main

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnknownCommandsAreExplained(t *testing.T) {
	for word, want := range map[string]string{
		"putt":   `Did you mean "cairn put"?`,
		"statsu": `Did you mean "cairn status"?`,
		"set":    "In v3 it is: cairn put KEY VALUE",
		"doctr":  `Did you mean "cairn doctor"?`,
		"serve":  `"cairn" without a command starts a server.`,
		"delete": "cairn del KEY",
		"ui":     "/ui/",
		"list":   "cairn ls PREFIX",
		"xyzzy":  `Run "cairn help"`,
	} {
		var out bytes.Buffer
		explainUnknown(word, &out)
		require.Contains(t, out.String(), want)
		require.Contains(t, out.String(), `unknown command "`+word+`"`)
	}
}
