package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/endings"
)

func TestRootIsNeverBlamedForAnExpiry(t *testing.T) {
	root, ann := auth.Identity{User: auth.Root, Revision: 7}, auth.Identity{User: "ann"}
	for _, c := range []struct {
		cause     endings.Cause
		by        auth.Identity
		onlyCairn bool
		want      endings.Cause
		user      string
	}{
		{endings.LeaseEnded, auth.Member, true, endings.Expired, ""},
		{endings.LeaseEnded, auth.Member, false, endings.Expired, ""},
		{endings.LeaseEnded, root, true, endings.Revoked, "root"},
		{endings.LeaseEnded, root, false, endings.LeaseEnded, ""},
		{endings.LeaseEnded, auth.Identity{}, true, endings.Revoked, ""},
		{endings.LeaseEnded, auth.Identity{}, false, endings.LeaseEnded, ""},
		{endings.LeaseEnded, ann, false, endings.Revoked, "ann"},
		{endings.Deleted, root, false, endings.Deleted, "root"},
		{endings.Deleted, auth.Member, true, endings.Deleted, ""},
	} {
		require.Equal(t, endings.Ending{Cause: c.want, User: c.user},
			endingOf(c.cause, c.by, c.onlyCairn), "%+v", c)
	}
}
