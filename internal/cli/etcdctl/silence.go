package etcdctl

import (
	"io"
	"time"
)

// longestSilence is how long a command whose work can take hours waits for a sign of life. The
// usual --command-timeout is too short for that: an election or a busy disk would end the work.
func (a *app) longestSilence() time.Duration { return max(time.Minute, a.flags.commandTimeout) }

// impatientReader calls giveUp if one read takes longer than limit.
type impatientReader struct {
	io.ReadCloser
	limit  time.Duration
	giveUp func()
}

func (r impatientReader) Read(p []byte) (int, error) {
	defer time.AfterFunc(r.limit, r.giveUp).Stop()
	return r.ReadCloser.Read(p)
}
