package listener

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http2"
)

// mostPending bounds the frames that wait for a client that does not read, in bytes.
const mostPending = 4 << 20

// outgoing is what a connection knows of the frames for the client. The listener takes window
// updates out of the server's frames, and puts frames of its own between them.
type outgoing struct {
	outLeft    int    // missing bytes of the server's present frame
	outHeaders bool   // the server's list of headers continues in its next frame
	carry      []byte // the beginning of a frame that cannot be judged yet
	greeted    bool   // the server has sent its settings, which must come first
	maxStreams uint32 // of those settings
	toldWhy    bool   // GOAWAY is on its way
	pending    []byte // frames of the listener
	flushing   bool   // a goroutine is about to write them
}

func appendFrame(b []byte, kind byte, id uint32, payload []byte) []byte {
	b = append(b, 0, byte(len(payload)>>8), byte(len(payload)), kind, 0)
	return append(binary.BigEndian.AppendUint32(b, id), payload...)
}

func word(n uint32) []byte { return []byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)} }

// send gives the client a frame of the listener. It does not wait.
func (f *frames) send(kind byte, id uint32, payload []byte) {
	f.pending = appendFrame(f.pending, kind, id, payload)
	if !f.flushing {
		f.flushing = true
		go func() { _ = f.write(nil) }() // the next read or write of the server fails, too
	}
}

func (f *frames) set(id http2.SettingID, value uint32) {
	f.send(frameSettings, 0, append([]byte{0, byte(id)}, word(value)...))
}

// write writes data of the server, or with nil only the frames of the listener.
func (f *frames) write(p []byte) (err error) {
	f.writing.Lock()
	defer f.writing.Unlock()
	if p = f.filter(p); len(p) > 0 {
		_, err = f.conn.Conn.Write(p)
	}
	return err
}

// filter returns what the client gets for p. It copies p only if it has to change it.
func (f *frames) filter(p []byte) (out []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p == nil {
		f.flushing = false
	}
	if len(f.carry) > 0 {
		p, f.carry = append(f.carry, p...), nil
	}
	from, at := 0, 0 // p[from:at] follows out
	for {
		n := min(f.outLeft, len(p)-at)
		if at, f.outLeft = at+n, f.outLeft-n; f.outLeft > 0 {
			break
		}
		if len(f.pending) > 0 && f.greeted && !f.outHeaders {
			out = append(append(out, p[from:at]...), f.pending...)
			from, f.pending = at, nil
		}
		rest := p[at:]
		if len(rest) == 0 {
			break
		}
		if len(rest) < frameHead || isControl(rest[3]) && len(rest) < frameHead+frameLength(rest) {
			f.carry = bytes.Clone(rest)
			break
		}
		if size := frameHead + frameLength(rest); f.passes(rest[:min(size, len(rest))]) {
			f.outLeft = size
		} else {
			out = append(out, p[from:at]...)
			from, at = at+size, at+size
		}
	}
	f.settle()
	if out == nil {
		return p[from:at]
	}
	return append(out, p[from:at]...)
}

// isControl reports whether passes needs all of a frame.
func isControl(kind byte) bool { return kind > frameHeaders && kind < frameContinuation }

// passes notes a frame of the server, and reports whether the client gets it.
func (f *frames) passes(frame []byte) bool {
	id, flags, payload := frameStream(frame), frame[4], frame[frameHead:]
	switch kind := frame[3]; kind {
	case frameData, frameHeaders:
		f.outHeaders = kind == frameHeaders && flags&flagEndHeaders == 0
		f.earn(framesPerAnswer + frameLength(frame)/bytesPerFrame)
		if flags&flagEndStream != 0 {
			f.drop(id)
		} else if f.loose > 0 {
			f.answered(id)
		}
	case frameContinuation:
		f.outHeaders = flags&flagEndHeaders == 0
	case frameReset:
		if http2.ErrCode(binary.BigEndian.Uint32(payload)) != http2.ErrCodeRefusedStream {
			f.framesLeft-- // a client can make the server reset streams for it
		}
		f.drop(id)
	case frameWindow:
		if s := f.streams.get(id); s != nil && (s.queued != nil || s.owed < 0) {
			s.owed += int64(binary.BigEndian.Uint32(payload))
			f.openWindow(s)
			return false
		}
	case frameSettings:
		if !f.greeted {
			f.greet(payload)
		}
	case frameGoAway:
		if code := http2.ErrCode(binary.BigEndian.Uint32(payload[4:])); code != http2.ErrCodeNo {
			f.conn.logEnd(strings.TrimSpace(code.String() + " " + string(payload[8:])))
		}
		f.toldWhy = true
	}
	return true
}

// greet notes the first settings of the server.
func (f *frames) greet(settings []byte) {
	f.greeted, f.maxStreams = true, math.MaxInt32
	for s := range slices.Chunk(settings, 6) {
		switch id := http2.SettingID(binary.BigEndian.Uint16(s)); id {
		case http2.SettingMaxConcurrentStreams:
			f.maxStreams = binary.BigEndian.Uint32(s[2:])
		case http2.SettingInitialWindowSize:
			if !f.narrow {
				f.set(id, firstWindow)
			}
		}
	}
}

// goAway tells the client why its connection ends, as far as it reads. The server gets no more
// frames, so the client may repeat later calls. goAway reports false if the client was told before.
func (f *frames) goAway(code http2.ErrCode, reason string) bool {
	f.mu.Lock()
	first := !f.toldWhy
	if f.toldWhy = true; first {
		f.pending = appendFrame(f.pending, frameGoAway, 0,
			slices.Concat(word(f.latest), word(uint32(code)), []byte(reason)))
	}
	f.dropAll()
	f.mu.Unlock()
	if first && f.conn.SetWriteDeadline(time.Now().Add(leaveWithin)) == nil {
		_ = f.write(nil)
	}
	return first
}
