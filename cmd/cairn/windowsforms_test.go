package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/words"
)

func TestOnlyWindowsIgnoresTheCaseOfTheProgramsName(t *testing.T) {
	require.Equal(t, "etcdctl", programName("windows", "bin/etcdctl.EXE"))
	require.Equal(t, "etcd", programName("windows", "ETCD"))
	require.Equal(t, "etcdctl", programName("linux", "bin/etcdctl.exe"))
	require.Equal(t, "ETCD", programName("linux", "ETCD"))
}

func TestAdviceNamesTheToolsOfTheSystem(t *testing.T) {
	require.Equal(t, "ss -ltnp 'sport = :2379'", findListener(words.POSIX, 2379))
	require.Equal(t, "netstat -ano | findstr :2379", findListener(words.Windows, 2379))
	const url = "http://[::1]:2379/health"
	require.Equal(t, "curl "+url, curl(words.POSIX, url, ""))
	require.Equal(t, `curl.exe "`+url+`"`, curl(words.Windows, url, ""))
}
