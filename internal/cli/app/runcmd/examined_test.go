package runcmd

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// A program that goes back gets other settings than those that were examined last.
func TestAProgramGetsTheVariablesOfItsOwnSettings(t *testing.T) {
	o := &options{prefixes: []string{"shop/"}, program: []string{"true"}}
	examined := func(color string) *rollout.Settings {
		keys := [][]*mvccpb.KeyValue{{{Key: []byte("shop/color"), Value: []byte(color)}}}
		s := source.Source{Prefixes: o.prefixes, Examine: o.examine}
		return s.Settings(follow.Position{}, 0, keys)
	}
	old := examined("blue")
	examined("red")
	require.Contains(t, o.environOf(old), "COLOR=blue")
	require.Contains(t, o.environOf(examined("green")), "COLOR=green")
}
