package clock

import "time"

// AfterFunc is time.AfterFunc, and tells f how late the timer has fired. The process has done no
// work for that time, for example because its machine stood still. So f must not blame a peer for
// it: the bytes of the peer may wait in a socket.
func AfterFunc(d time.Duration, f func(late time.Duration)) *time.Timer {
	due := time.Now().Add(d)
	return time.AfterFunc(d, func() { f(time.Since(due)) })
}
