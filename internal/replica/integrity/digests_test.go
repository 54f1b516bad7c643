package integrity

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
)

func TestOnlyADigestOfTheSameEntriesAccuses(t *testing.T) {
	c, _ := amongCairns(t)
	own := digest.Report{Keyspace: 7}
	for name, x := range map[string]struct {
		other digest.Report
		want  []cluster.ID
	}{
		"other writes":  {digest.Report{Keyspace: 8}, []cluster.ID{3}},
		"a later start": {digest.Report{Keyspace: 8, Since: 2}, nil},
	} {
		r := c.judgeDigests(poll.Reply{Digest: own}, []poll.Reply{
			{Question: poll.Question{To: 2}, Digest: own},
			{Question: poll.Question{To: 3}, Digest: x.other}})
		require.Equal(t, x.want, r.suspects(), name)
		require.Equal(t, []cluster.ID{2}, r.placed, name)
	}
}
