package gateway

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/gorilla/websocket"

	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/wire"
)

func isUpgrade(r *http.Request) bool { return websocket.IsWebSocketUpgrade(r) }

const closeWithin = time.Second

// bridge serves a request over a WebSocket. Each text frame from the client is a line of the
// request's body, and each line of the response is a text frame.
//
// It uses two goroutines: this one runs the handler and writes, and the other one reads frames
// until the connection is closed.
func (g *Gateway) bridge(w http.ResponseWriter, r *http.Request) {
	up := websocket.Upgrader{
		CheckOrigin: func(r *http.Request) bool { return g.cfg.Trusted == nil || g.cfg.Trusted(r) },
	}
	protocols := r.Header.Get("Sec-Websocket-Protocol")
	if strings.HasPrefix(protocols, "Bearer") {
		up.Subprotocols = []string{"Bearer"}
	}
	ws, err := up.Upgrade(w, r, nil)
	if err != nil {
		return // Upgrade has answered
	}
	ws.SetReadLimit(int64(g.cfg.MaxMessageBytes))
	// The HTTP server no longer owns the connection, so this function notices its end.
	ctx, end := context.WithCancelCause(r.Context())
	cancel := func() { end(nil) }
	// A client that does not read must not delay the end of the member.
	defer context.AfterFunc(g.ctx, func() {
		_ = ws.NetConn().SetWriteDeadline(time.Now().Add(closeWithin))
	})()
	body, lines := io.Pipe()
	inner := r.Clone(ctx)
	inner.Method = http.MethodPost
	inner.Body = body
	g.wrapBody(inner, end)
	inner.ContentLength = -1
	inner.Header = bridged(r, protocols)
	unanswered, answered := context.WithCancel(ctx)
	defer answered()
	out := &frames{ws: ws, header: http.Header{}, answered: answered}
	call := inner.Clone(ctx) // the handler may change inner
	read := make(chan struct{})
	go func() {
		defer close(read)
		end(g.receive(unanswered, call, ws, lines))
		_ = lines.Close()
	}()
	g.call(out, inner, func() { _ = ws.Close() })
	cancel()
	_ = lines.CloseWithError(io.EOF) // ends the reader and the writer of the body
	_ = ws.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(
		websocket.CloseNormalClosure, ""), time.Now().Add(closeWithin))
	_ = ws.Close()
	<-read
}

// receive turns frames into a body until the connection ends. For a call with one request, the
// first message ends the body: otherwise the response would wait until the client leaves. The
// request of a short call keeps its memory until unanswered ends.
func (g *Gateway) receive(unanswered context.Context, call *http.Request, ws *websocket.Conn,
	body *io.PipeWriter) error {
	single := call.URL.Path != watchPath && call.URL.Path != keepAlivePath
	for sent := false; ; {
		kind, line, done, err := g.frame(call, ws)
		if err != nil {
			done()
			return err
		}
		if (kind == websocket.TextMessage || kind == websocket.BinaryMessage) && !(sent && single) {
			// The call has ended if this fails. The frames that follow lead to the end of the
			// connection.
			if _, err := body.Write(append(line, '\n')); err == nil && single {
				_ = body.Close()
			}
			if sent = true; !Streams(call) {
				context.AfterFunc(unanswered, done)
				continue
			}
		}
		done()
	}
}

const (
	// A client must read a frame of more than largeFrame bytes in time.
	largeFrame = 1 << 20
)

// frame reads one frame. For a long frame it checks the caller and takes memory, which done
// releases.
func (g *Gateway) frame(
	call *http.Request,
	ws *websocket.Conn,
) (kind int, text []byte, done func(), err error) {
	done = func() {}
	kind, r, err := ws.NextReader()
	if err != nil {
		return 0, nil, done, err
	}
	for began := time.Now(); ; {
		if err := ws.SetReadDeadline(began.Add(memory.Grace +
			memory.Sending.TimeFor(int64(len(text))))); err != nil {
			return 0, nil, done, err
		}
		piece, err := io.ReadAll(io.LimitReader(r, maxUncounted))
		if err != nil {
			return 0, nil, done, err
		}
		text = append(text, piece...)
		if len(piece) < maxUncounted {
			return kind, text, done, ws.SetReadDeadline(time.Time{})
		}
		if len(text) == maxUncounted && g.cfg.Memory != nil {
			if err := g.checkCaller(call); err != nil {
				_, _ = io.Copy(io.Discard, r) // or the client sees a reset instead of the reason
				return 0, nil, done, err
			}
			if done, err = g.cfg.Memory.Take(call.Context(),
				perByte*int64(g.cfg.MaxMessageBytes)); err != nil {
				return 0, nil, func() {}, err
			}
			began = time.Now()
		}
	}
}

// perByte is the memory that a byte of a frame takes: in the frame, in a growing buffer, and in
// the decoded message.
const perByte = 3

// bridged returns the headers of the call: those headers of the upgrade that say who calls.
func bridged(r *http.Request, protocols string) http.Header {
	h := http.Header{}
	for name, values := range r.Header {
		switch {
		case name == "Origin", name == "Referer", name == "Authorization", name == "Grpc-Timeout",
			name == "X-Forwarded-For", name == "X-Forwarded-Host", name == wire.RetryHeader,
			strings.HasPrefix(name, "Grpc-Metadata-"):
			h[name] = values
		}
	}
	// A browser cannot set headers for a WebSocket. It sends the token as a sub-protocol or in a
	// cookie.
	if token, ok := strings.CutPrefix(protocols, "Bearer,"); ok {
		h.Set("Authorization", "Bearer "+strings.TrimSpace(token))
	} else if c, err := r.Cookie("token"); err == nil {
		h.Set("Authorization", "Bearer "+c.Value)
	}
	return h
}

// frames is a response writer that sends each line as a frame.
type frames struct {
	ws       *websocket.Conn
	header   http.Header
	answered func() // is called before each write
	// the last line, if it is incomplete; at most as long as the largest response
	partial bytes.Buffer
	err     error
}

func (f *frames) Header() http.Header { return f.header }

// WriteHeader does nothing: frames have no status, and errors are in their text.
func (f *frames) WriteHeader(int) {}

func (f *frames) Write(p []byte) (int, error) {
	f.answered()
	n := len(p)
	for f.err == nil {
		i := bytes.IndexByte(p, '\n')
		if i < 0 {
			f.partial.Write(p)
			break
		}
		line := p[:i]
		if f.partial.Len() > 0 {
			f.partial.Write(line)
			line = f.partial.Bytes()
		}
		f.send(line)
		f.partial = bytes.Buffer{} // a stream must not keep a large buffer
		p = p[i+1:]
	}
	if f.err != nil {
		return 0, f.err
	}
	return n, nil
}

// Flush does nothing: each line is sent when it is complete.
func (f *frames) Flush() {}

func (f *frames) send(line []byte) {
	if len(line) == 0 || f.err != nil {
		return
	}
	if len(line) > largeFrame { // other clients wait for its memory
		if f.err = f.ws.SetWriteDeadline(readBy(len(line))); f.err != nil {
			return
		}
		defer func() { _ = f.ws.SetWriteDeadline(time.Time{}) }()
	}
	f.err = f.ws.WriteMessage(websocket.TextMessage, line)
}

// end sends the last line, if it is incomplete.
func (f *frames) end() {
	f.send(f.partial.Bytes())
	f.partial.Reset()
}
