package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNoCommandTakesAURLForAPathToWrite(t *testing.T) {
	checkWritingCommands(t, "s3://bucket/prod", func(line, advice, text string) {
		require.Contains(t, text, "takes a local path, and no URL", line)
		require.Contains(t, text, advice, line)
	})
}

func TestNoCommandCreatesAPathWithTheSyntaxOfAFile(t *testing.T) {
	for _, path := range []string{"'data'", "data # a comment", "~/data", "data\r2"} {
		checkWritingCommands(t, path, func(line, _, text string) {
			require.Contains(t, text, "cairn creates no such path", line)
		})
	}
}

func TestAMemberCreatesNoSuchPathFromAVariableOrItsFile(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0") // a member that misses the path cannot listen
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	url := "http://" + l.Addr().String()
	for _, option := range []string{"data-dir", "wal-dir", "audit-log", "archive", "name"} {
		for _, path := range []string{`"data"`, "data # a comment", "~/data", "data\r"} {
			t.Run(option, func(t *testing.T) {
				settings := map[string]string{"listen-client-urls": url, "listen-peer-urls": url,
					"advertise-client-urls": url, "archive-key-file": "none", option: path}
				file, text := filepath.Join(t.TempDir(), "cairn.yaml"), ""
				for name, value := range settings {
					text += fmt.Sprintf("%s: %q\n", name, value)
				}
				require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
				const want = "cairn creates no such path"
				require.Contains(t, refusalOf(t, "start", "--config-file", file), want)
				require.Contains(t, refusalOf(t, "config", "check", file), want)

				for name, value := range settings {
					t.Setenv("ETCD_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_")), value)
				}
				message := refusalOf(t, "start")
				require.Contains(t, message, want)
				require.Contains(t, message, "--"+option)
			})
		}
	}
}

// checkWritingCommands gives a wrong path to each command that writes to one.
func checkWritingCommands(t *testing.T, path string, check func(line, advice, text string)) {
	// If a command misses its URL, it reaches only this address, and cannot listen on it.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	own := strings.NewReplacer("URL", path, "ADDR", l.Addr().String())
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
		args := strings.Fields(line)
		for i := range args {
			args[i] = own.Replace(args[i])
		}
		check(line, advice, refusalOf(t, args...))
	}
}

// refusalOf returns the message of a command that must fail, and must write nothing.
func refusalOf(t *testing.T, args ...string) string {
	t.Chdir(t.TempDir())
	messages, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	require.NoError(t, err)
	stderr := os.Stderr
	os.Stderr = messages // the tools of etcd write there
	code := runCommand(args, messages, messages)
	os.Stderr = stderr
	require.NoError(t, messages.Close())

	text, err := os.ReadFile(messages.Name())
	require.NoError(t, err)
	require.NotZero(t, code, args)
	written, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Empty(t, written, args)
	return string(text)
}
