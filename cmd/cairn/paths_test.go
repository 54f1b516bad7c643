package main

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNoCommandTakesAURLForAPathToWrite(t *testing.T) {
	// If a command misses its URL, it reaches only this address, and cannot listen on it.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	own := strings.NewReplacer("URL", "s3://bucket/prod", "ADDR", l.Addr().String())
	const start = "start --listen-client-urls http://ADDR --advertise-client-urls http://ADDR " +
		"--listen-peer-urls http://ADDR "

	for line, advice := range map[string]string{
		"backup URL --endpoints ADDR":                                         "--archive s3://",
		"snapshot save URL --endpoints ADDR":                                  "cairn snapshot save -",
		"ctl2 backup --data-dir d --backup-dir URL":                           "--archive s3://",
		"ctl2 backup --data-dir d --backup-dir b --backup-wal-dir URL":        "--backup-wal-dir",
		"restore a.db --data-dir URL":                                         "is the argument",
		"utl snapshot restore a.db --wal-dir URL":                             "--wal-dir",
		"export --etcd-dir URL":                                               "--etcd-dir",
		"export --etcd-dir e --etcd-wal-dir URL":                              "--etcd-wal-dir",
		"cluster new URL --member m1=127.0.0.1":                               "copy the result",
		"archive key URL":                                                     "copy the result",
		"secret new URL":                                                      "copy the result",
		"man URL":                                                             "copy the result",
		"grpc-proxy start --endpoints ADDR --listen-addr ADDR --data-dir URL": "--data-dir",
		start + "--data-dir URL":                                              "--archive s3://",
		start + "--wal-dir URL":                                               "--wal-dir",
		start + "--audit-log URL":                                             "log collector",
		start + "--log-outputs URL --enable-log-rotation":                     "log collector",
	} {
		t.Chdir(t.TempDir())
		messages, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
		require.NoError(t, err)
		stderr := os.Stderr
		os.Stderr = messages // the tools of etcd write there
		code := runCommand(strings.Fields(own.Replace(line)), messages, messages)
		os.Stderr = stderr
		require.NoError(t, messages.Close())

		text, err := os.ReadFile(messages.Name())
		require.NoError(t, err)
		require.NotZero(t, code, line)
		require.Contains(t, string(text), "takes a local path, and no URL", line)
		require.Contains(t, string(text), advice, line)
		written, err := os.ReadDir(".")
		require.NoError(t, err)
		require.Empty(t, written, line)
	}
}
