package service

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/programs/localcopy"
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
	settings := s.Settings(savedAt.Revision, [][]*mvccpb.KeyValue{{{Key: []byte("app/color")}}})
	k.confirm(savedAt)
	k.save(rollout.Fallbacks{Known: []*rollout.Settings{settings}, Good: settings})
	require.FileExists(t, k.file.Path)
	return k
}

func TestACopyServesOnlyItsCluster(t *testing.T) {
	for at, serves := range map[follow.Position]bool{
		{Cluster: 1, Revision: 9}: true,
		{Cluster: 2, Revision: 9}: false,
		{Cluster: 1, Revision: 6}: false, // a new cluster may have the same ID
	} {
		next := copyKeeper{file: keeperWithFile(t).file, say: t.Errorf}
		next.load()
		next.confirm(at)
		require.Equal(t, serves, next.usable(), at)
		next.load()
		require.Equal(t, serves, next.usable(), "the file, at %v", at)
	}
}

func TestThereIsNoCopyWhileTheClusterRefuses(t *testing.T) {
	for _, refusal := range []error{rpctypes.ErrPermissionDenied, rpctypes.ErrAuthFailed} {
		k := keeperWithFile(t)
		k.removeIfRefused(refusal)
		k.save(k.Fallbacks)
		k.touch()
		require.NoFileExists(t, k.file.Path)
		k.confirm(savedAt)
		require.FileExists(t, k.file.Path)
	}
}

func TestACopyOutlastsOtherErrors(t *testing.T) {
	k := keeperWithFile(t)
	k.removeIfRefused(rpctypes.ErrNoLeader)
	k.removeIfRefused(listingError{rpctypes.ErrPermissionDenied})
	require.FileExists(t, k.file.Path)
}

func TestTheNextProcessKnowsOfALoss(t *testing.T) {
	k, emptied := keeperWithFile(t), follow.Position{Cluster: savedAt.Cluster, Revision: 1}
	lacking, err := rollout.NewGuard(k.Fallbacks, k.Cluster).
		Check(k.file.Source.Settings(1, [][]*mvccpb.KeyValue{nil}), emptied, nil)
	require.NoError(t, err)
	k.note(source.Reading{Settings: lacking, At: emptied})

	next := copyKeeper{file: k.file, say: t.Errorf}
	next.load()
	require.True(t, next.usable())
	require.Zero(t, next.Cluster, "in its own cluster, a compaction may stand for a deletion")
}
