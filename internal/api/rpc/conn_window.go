package rpc

import (
	"math"
	"time"
)

// receiveWindow decides how many bytes may be on their way to the server: about what the connection
// has carried in two seconds, between firstWindow and connWindow.
//
// On a slow link, more would only wait in the client's socket. gRPC's keepalive has the kernel end
// a connection whose socket cannot send for some seconds, and its pings would wait there, too.
type receiveWindow struct {
	extra     int     // what the client may send, beyond firstWindow. It is often negative
	uncounted int     // bytes that have arrived since counted
	recent    float64 // all earlier bytes, of which each second leaves the part 1/e
	counted   time.Time
}

// arrived takes the length of a DATA frame, and returns the size of a WINDOW_UPDATE, or 0.
func (w *receiveWindow) arrived(n int, now time.Time) (update int) {
	w.uncounted += n
	if w.uncounted < firstWindow/4 {
		return 0
	}
	w.recent = w.recent*math.Exp(-now.Sub(w.counted).Seconds()) + float64(w.uncounted)
	w.extra -= w.uncounted
	w.uncounted, w.counted = 0, now
	size := int(min(max(2*w.recent, firstWindow), connWindow))
	update = size - firstWindow - w.extra
	if update < size/4 {
		return 0
	}
	w.extra += update
	return update
}
