//go:build e2e && linux

package network

import (
	"testing"
	"time"
)

// giveUp is the time within which a leader that cannot do its work must give up its leadership.
const giveUp = 1500 * time.Millisecond

// reconnect is the time that members may need to connect again. A member notices a cut connection
// only at the end of its read timeout, which is 5 s as in etcd.
const reconnect = 6 * time.Second

// among is the load of most tests.
var among = crowd{staying: 2, free: 4}

func TestLeaderIsCutOff(t *testing.T) {
	parallel(t)
	s := newScene(t)
	s.load = startLoad(s, among)
	s.load.goesOn()
	lead := s.Leader()
	others := s.Others(lead)
	s.must(s.net.Part(lead, others...))
	gaveUp := s.watchGaveUp(lead)
	measured(t, "leader cut off: writes resume", 2*electionTimeout+500*time.Millisecond, s.resumed(others...))
	measured(t, "leader cut off: it gives up", giveUp, gaveUp())
	s.load.goesOn()
	s.heal()
	measured(t, "leader cut off, healed: writes through it", reconnect, s.resumed(lead))
	s.end()
}
