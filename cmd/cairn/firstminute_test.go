package main

import (
	"fmt"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config/flags"
)

func TestOnlyCairnAnswersHelpWithTheOverview(t *testing.T) {
	require.True(t, asksForOverview([]string{"/usr/bin/cairn", "--help"}))
	require.True(t, asksForOverview([]string{"cairn.exe", "-h"}))
	require.False(t, asksForOverview([]string{"/usr/bin/etcd", "--help"}))
	require.False(t, asksForOverview([]string{"cairn", "--name", "a", "--help"}))
	require.Contains(t, helpText, "'cairn start --help' lists the flags")
}

func TestATakenPortGetsItsNextStep(t *testing.T) {
	taken := &net.OpError{Op: "listen", Net: "tcp", Addr: &net.TCPAddr{Port: 3379},
		Err: syscall.EADDRINUSE}
	text := failureText("failed to start", fmt.Errorf("cairn: cannot listen: %w", taken))
	require.Regexp(t, "^cairn: failed to start: cannot listen: .*\n.*sport = :3379.*\nStop it", text)
}

func TestAURLWithoutASchemeGetsItsNextStep(t *testing.T) {
	for _, address := range []string{"127.0.0.1:3379", "localhost:3379", "[::1]:3379"} {
		_, err := flags.Parse([]string{"--listen-client-urls", address}, nil, nil)
		require.ErrorContains(t, err, "write http://"+address)
	}
}
