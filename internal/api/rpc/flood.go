package rpc

import (
	"time"

	"golang.org/x/net/http2"
)

const (
	// firstFrames is the number of frames without a part of a message that a client may send, such
	// as PING, SETTINGS or RST_STREAM. It earns more with time, messages and responses.
	firstFrames       = 10_000
	framesPerSecond   = 1_000
	framesPerMessage  = 10
	framesPerResponse = 3 // for each of its frames: a client may acknowledge it with several
	bytesPerFrame     = 4 << 10
	// maxSavedFrames is how many frames a client can save up. It may cancel all its calls at once.
	maxSavedFrames = 1_000_000
	smallData      = 64 // DATA frames with less data count, unless they end a message or a stream
)

// abuse ends a connection with ENHANCE_YOUR_CALM and this text.
type abuse string

func (a abuse) Error() string { return string(a) }

const (
	errFlood        = abuse("too many frames that carry no message")
	errSettings     = abuse("too many settings in a frame")
	errDeaf         = abuse("the client sends requests and reads no answers")
	errTooManyPings = abuse("too_many_pings") // clients look for this text
)

// frameBudget ends floods of frames that do no work for a call.
type frameBudget struct {
	framesLeft     int
	refilled       time.Time // when time has last added to framesLeft
	unendedStreams int       // whose last DATA frame has not come; that frame is free
}

func (b *frameBudget) earnFrames(n int) { b.framesLeft = min(maxSavedFrames, b.framesLeft+n) }

// spendFrame reads the clock only if the budget is empty.
func (b *frameBudget) spendFrame() error {
	b.framesLeft--
	if b.framesLeft <= 0 {
		b.earnFrames(int(min(firstFrames, time.Since(b.refilled)/(time.Second/framesPerSecond))))
		b.refilled = time.Now()
	}
	if b.framesLeft <= 0 {
		return errFlood
	}
	return nil
}

// chargeFrame is for all frames but DATA. A new stream is free, unless resets have left a debt.
func (c *conn) chargeFrame(h http2.FrameHeader) error {
	if h.Type == http2.FrameHeaders && h.StreamID > c.lastID {
		c.unendedStreams++
		if c.framesLeft > 0 {
			return nil
		}
	}
	return c.spendFrame()
}

func (b *frameBudget) chargeData(f *http2.DataFrame, endsMessage bool) error {
	endsStream := f.StreamEnded() && b.unendedStreams > 0
	if endsStream {
		b.unendedStreams--
	}
	b.earnFrames(len(f.Data()) / bytesPerFrame)
	if endsMessage {
		b.earnFrames(framesPerMessage)
	} else if len(f.Data()) < smallData && !endsStream {
		return b.spendFrame()
	}
	return nil
}
