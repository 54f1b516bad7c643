package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/bench/report"
)

func TestRunsReplaceOnlyTheirRows(t *testing.T) {
	path := filepath.Join(t.TempDir(), "disks.json")
	var want []report.DiskRow
	for _, r := range scenes()[0].rows {
		want = append(want, report.DiskRow{Name: r.name})
	}
	save := func(_ int, r report.DiskRow) error { return saveRows(path, r) }
	require.NoError(t, together(want, save))
	want[1].Seconds = 300
	old := report.DiskRow{Name: want[len(want)-1].Name, Against: true}
	require.NoError(t, saveRows(path, want[1], old))

	content, err := os.ReadFile(path)
	require.NoError(t, err)
	var got []report.DiskRow
	require.NoError(t, json.Unmarshal(content, &got))
	require.Equal(t, append(want, old), got)
}

func TestAForeignFileStays(t *testing.T) {
	for _, content := range []string{"text", `{"Rows": []}`, `[{"Route": "a follower"}]`} {
		path := filepath.Join(t.TempDir(), "other.json")
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		require.ErrorContains(t, saveRows(path), path)
		got, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, content, string(got))
	}
}
