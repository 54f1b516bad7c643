package peer

import (
	"github.com/coreos/go-semver/semver"
)

// earlyTokensFrom is the first etcd whose simple tokens end with the index of the log entry before
// the login. Older ones take the index of the login.
var earlyTokensFrom = semver.Version{Major: 3, Minor: 5, Patch: 3}

func makesEarlyTokens(etcdVersion string) bool {
	v, err := semver.NewVersion(etcdVersion)
	return err == nil && !v.LessThan(earlyTokensFrom)
}

// Tokens tells which simple tokens the peers accept. early: a peer accepts only those with the
// index before the login. exact: a peer accepts only those with the index of the login.
// unknown: a peer has not connected yet.
func (t *Transport) Tokens() (early, exact, unknown bool) {
	for _, p := range *t.peers.Load() {
		switch a := p.abilities(); {
		case p.temporary:
		case !a.heard:
			unknown = true
		case a.earlyTokens:
			early = true
		case !a.cairn:
			exact = true
		}
	}
	return early, exact, unknown
}
