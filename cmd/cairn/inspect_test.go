package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir"
)

func tool(args string) (code int, out, errs string) {
	var stdout, stderr bytes.Buffer
	code = runCommand(strings.Fields(args), &stdout, &stderr)
	return code, stdout.String(), stderr.String()
}

func TestInspectPrints(t *testing.T) {
	for format, want := range map[string]string{
		"simple": `     INDEX   TERM     SIZE  TYPE      CONTENT
         3      2       57  command   put "a/1", user "root"
         4      2       10  command   txn "b", 2 operations
    REVISION            LEASE      SIZE  KEY
         2.0                7         3  "a/1"
         3.0                -   deleted  "a/1"
`,
		"json": `{"type":"command","index":3,"term":2,"command":"put","user":"root","key":"YS8x","size":57}
{"type":"command","index":4,"term":2,"command":"txn","key":"Yg==","detail":"2 operations","size":10}
{"revision":2,"sub":0,"key":"YS8x","version":1,"lease":7,"value_size":3}
{"revision":3,"sub":0,"key":"YS8x","deleted":true,"value_size":0}
`,
	} {
		var out bytes.Buffer
		in := &inspector{format: format}
		require.NoError(t, in.run(&out, "", func(string) error {
			for _, r := range []datadir.LogRecord{
				{Type: "command", Index: 3, Term: 2, Command: "put", User: "root",
					Key: []byte("a/1"), Size: 57},
				{Type: "command", Index: 4, Term: 2, Command: "txn", Key: []byte("b"),
					Detail: "2 operations", Size: 10},
			} {
				require.NoError(t, in.log(&r))
			}
			return nil
		}))
		in.header = false
		require.NoError(t, in.run(&out, "", func(string) error {
			require.NoError(t, in.key(&datadir.KeyRecord{Revision: 2, Key: []byte("a/1"),
				Version: 1, Lease: 7, Size: 3}))
			return in.key(&datadir.KeyRecord{Revision: 3, Key: []byte("a/1"), Deleted: true})
		}))
		require.Equal(t, want, out.String())
	}
}

func TestInspectRefuses(t *testing.T) {
	for args, want := range map[string]string{
		"inspect wal":                 "accepts 1 arg",
		"inspect wal /nowhere":        "/nowhere",
		"inspect db /nowhere":         "neither the data directory of a member nor a database",
		"inspect db x -w yaml":        "simple or json",
		"inspect db x --limit -1":     "must not be negative",
		"inspect snapshot /nowhere":   "no such file",
		"inspect wal x --from minus1": "invalid argument",
	} {
		code, _, errs := tool(args)
		require.Equal(t, 1, code, args)
		require.Contains(t, errs, want, args)
	}
}

func TestCompletion(t *testing.T) {
	for args, want := range map[string]string{
		"completion bash":              "__start_cairn",
		"__complete in":                "inspect",
		"__complete do":                "doctor",
		"__complete inspect s":         "snapshot",
		"__complete inspect db -w js":  "json",
		"__complete inspect wal --fro": "--from",
		"inspect wal --help":           "PATH is a data directory",
	} {
		code, out, errs := tool(args)
		require.Zero(t, code, errs)
		require.Contains(t, out, want, args)
	}
}
