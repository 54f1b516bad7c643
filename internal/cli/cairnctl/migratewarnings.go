package cairnctl

import (
	"context"
	"slices"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// flagDifferences has the rows of docs/compatibility.md, and of "Rare cases before a move" in
// docs/spec/differences.md, that the command line of an etcd shows.
var flagDifferences = []struct {
	flag   string
	advice string
}{
	{"config-file", "Run `cairn config check` with this file: cairn applies TLS keys that etcd " +
		"ignores"},
	{"election-timeout", "Remove it for cairn, unless members are far apart, or failover stays " +
		"slow"},
	{"experimental-enable-v2v3", "cairn's v2 API does not show these keys: they stay v3 keys"},
	{"socket-reuse-port", "cairn cannot share its port: stop each process before the next starts"},
	{"peer-crl-file", "cairn also refuses to connect to a member whose certificate is revoked"},
}

// differences returns advice for each flag whose effect changes with the move.
func (f givenFlags) differences() (advice []string) {
	for _, d := range flagDifferences {
		if f[d.flag] {
			advice = append(advice, "has --"+d.flag+". "+d.advice)
		}
	}
	return advice
}

// warnOfUsers names what cairn refuses in a cluster with users, and the etcds may allow.
func (m *migration) warnOfUsers(etcds []survey.Visit) {
	if len(etcds) == 0 {
		return
	}
	enabled := m.cfg.Username != "" // for etcd 3.4, which has no AuthStatus
	_ = m.at(etcds[0].Endpoint, func(ctx context.Context, c *client.Client) error {
		status, err := c.AuthStatus(ctx)
		if err == nil {
			enabled = status.Enabled
		}
		return err
	})
	if !enabled {
		return
	}
	m.say("Warning: authentication is on. With cairn, a new password ends the watches of its " +
		"user.\nThe v2 API and /debug need a user, and a client certificate must name one.")
	if slices.ContainsFunc(etcds, func(v survey.Visit) bool {
		return wire.CompareVersions(v.Report.Version, "3.7.0") < 0
	}) {
		m.say("The call Status needs a user, too, as in etcd 3.7. RabbitMQ then does not start.")
	}
	m.say("See \"Check before you switch\" in docs/compatibility.md.\n")
}
