package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADifferenceExcusesOnlyItsOwnFailure(t *testing.T) {
	known := difference{failure: "too late", reason: "a reason"}
	race := difference{failure: "too late", reason: "a reason", isRace: true}
	require.Equal(t, passed, judge(true, "", difference{}))
	require.Equal(t, failed, judge(false, "too late", difference{}))
	require.Equal(t, differs, judge(false, "it came too late", known))
	require.Equal(t, failed, judge(false, "panic", known))
	require.Equal(t, outdated, judge(true, "", known))
	require.Equal(t, differs, judge(true, "", race))
	require.Equal(t, failed, judge(false, "panic", race))
	race.orFailure = "too early"
	require.Equal(t, differs, judge(false, "too early", race))
	require.Equal(t, failed, judge(false, "panic", race))
}
