package supervise

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhoGetsTheLogin(t *testing.T) {
	const login, lent = "ETCDCTL_USER=ann:a", "ETCDCTL_USER=ann:a " + lentVariable + "=1"
	t.Setenv(mainVariable, "")
	for _, c := range []struct{ line, given, want string }{
		{"./server run", "", ""},
		{"cairn run --env p -- ./server --user bob", "", lent},
		{"/usr/bin/cairn-client queue work q -- ./job", "", lent},
		{"cairn lock job ./job", "", lent},
		{"cairn watch key -- ./job", "", ""},
		{"cairn", "", ""},
		{"cairn --endpoints a:1 --cacert=ca.crt lock job ./job", "", lent},
		{"cairn --cert run watch key -- ./job", "", ""},
		{"cairn --debug watch run -- ./job", "", ""},
		{"cairn --endpoints", "", ""},
		{"cairn run --user=bob:b --env p -- ./server", "", ""},
		// "lock" passes on a login of its own, as etcdctl does.
		{"./job", login, login},
		{"cairn lock inner -- ./job", login, login},
		{"./job", lent, ""},
		{"cairn run --env p -- ./job", lent, lent},
	} {
		got := environFor(strings.Fields(c.line), strings.Fields(c.given), []string{"A=b", login})
		require.Equal(t, c.want, strings.Join(got, " "), "%s with %q", c.line, c.given)
	}
}
