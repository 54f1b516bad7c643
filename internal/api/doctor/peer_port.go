package doctor

import (
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

// peerPortFinding is severe if a stranger needs no user at the peer port, but one at the client
// port.
func peerPortFinding(r *survey.Report, risk string) Finding {
	return Finding{
		Code:   "open-peer-port",
		Severe: r.PeerPort == survey.PeerPortBypassesUsers,
		What:   risk,
		Advice: "the port closes by itself when no member runs etcd. To close it now, " +
			"give all members the same --cluster-secret-file (`cairn secret new`), " +
			"or peer certificates if one is an etcd; docs/guide/tls.md has the steps for a " +
			"running cluster",
		Values:   values{"risk": risk},
		Commands: []words.Command{words.Cairn("secret", "new")},
	}
}
