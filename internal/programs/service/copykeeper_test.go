package service

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/base/connstate"
	"github.com/cairn-kv/cairn/internal/programs/localcopy"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

var savedAt = follow.Position{Cluster: 1, Revision: 7}

// keeperWithFile has saved settings at savedAt.
func keeperWithFile(t *testing.T) *copyKeeper {
	s := source.Source{Prefixes: []string{"app/"}}
	k := &copyKeeper{file: localcopy.File{Path: filepath.Join(t.TempDir(), "copy"), Source: s},
		say: t.Errorf}
	k.save(rollout.Copy{
		Settings: s.Settings(savedAt, 0, [][]*mvccpb.KeyValue{{{Key: []byte("app/color")}}})})
	require.FileExists(t, k.file.Path)
	return k
}

func TestThereIsNoCopyWhileTheClusterRefuses(t *testing.T) {
	for _, refusal := range []error{rpctypes.ErrPermissionDenied, rpctypes.ErrAuthFailed,
		connstate.ErrRejected} {
		k := keeperWithFile(t)
		k.removeIfRefused(refusal)
		k.save(k.Copy.Copy)
		k.touch()
		require.NoFileExists(t, k.file.Path)
		k.note(source.Reading{})
		require.FileExists(t, k.file.Path)
	}
}

func TestACopyOutlastsOtherErrors(t *testing.T) {
	k := keeperWithFile(t)
	k.removeIfRefused(rpctypes.ErrNoLeader)
	k.removeIfRefused(connstate.ErrExpired)
	k.removeIfRefused(listingError{rpctypes.ErrPermissionDenied})
	require.FileExists(t, k.file.Path)
}

func TestTheNextProcessKnowsOfALoss(t *testing.T) {
	k, emptied := keeperWithFile(t), follow.Position{Cluster: savedAt.Cluster, Revision: 1}
	k.note(source.Reading{Origin: loss.Origin{Noticed: emptied}})

	next := copyKeeper{file: k.file, say: t.Errorf}
	next.load()
	require.Equal(t, emptied, next.Origin().Noticed, "a compaction must not turn it into a deletion")
	require.Equal(t, savedAt, next.Origin().At)
}
