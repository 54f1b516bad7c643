package host

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// located returns a member with all URLs at which it may listen, those of Config.Moves first.
func (h *Host) located(m cluster.Member) cluster.Member {
	for _, url := range h.moves[m.ID] {
		if !slices.Contains(m.PeerURLs, url) {
			m.PeerURLs = append([]string{url}, m.PeerURLs...)
		}
	}
	return m
}

// setPeers tells the transport where the members are.
func (h *Host) setPeers(members []cluster.Member) {
	members = slices.Clone(members)
	for i, m := range members {
		members[i] = h.located(m)
	}
	h.transport.SetPeers(members)
}
