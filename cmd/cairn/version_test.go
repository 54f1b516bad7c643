package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyABareVAsksForTheVersion(t *testing.T) {
	require.True(t, asksForVersion([]string{"-v"}, []string{"ETCDCTL_API=3"}))
	require.False(t, asksForVersion([]string{"-v"}, []string{"ETCD_NAME=m1"}))
	require.False(t, asksForVersion([]string{"-v", "--name", "m1"}, nil))
}

func TestAnUnknownWordAfterAGroupIsAnError(t *testing.T) {
	for _, group := range []string{"gateway", "grpc-proxy", "inspect", "cluster", "completion"} {
		code, _, errs := tool(group + " nonsense")
		require.Equal(t, 1, code, group)
		require.Contains(t, errs, `unknown command "nonsense"`, group)
	}
}
