package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheNameEtcdMeansJSON(t *testing.T) {
	defer func(args []string) { os.Args = args }(os.Args)
	for _, c := range [][3]string{
		{"cairn", "--name=a", ""},
		{"cairn", "--logger=zap", "json"},
		{"/usr/bin/etcd", "--name=a", "json"},
		{"/usr/bin/etcd", "--log-format=console", "console"},
	} {
		os.Args = c[:2]
		opts, err := readOptions(c[1:2])
		require.NoError(t, err)
		require.Equal(t, c[2], opts.Config.LogFormat, c)
	}
}

func TestAnErrorInTheFileIsInItsLog(t *testing.T) {
	t.Chdir(t.TempDir())
	file := "election-timeout: soon\nlog-level: loud\nlog-outputs: [log]"
	require.NoError(t, os.WriteFile("file", []byte(file), 0o600))
	require.Equal(t, 1, member([]string{"--config-file=file"}))
	log, err := os.ReadFile("log")
	require.NoError(t, err)
	require.Regexp(t, `^\{.*"level":"fatal".*election-timeout.*\}\n$`, string(log))
}
