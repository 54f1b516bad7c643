package peer

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/peer/admission"
)

func (t *Transport) serveStream(w http.ResponseWriter, r *http.Request, reader admission.Sender) {
	if !allowed(w, r, http.MethodGet) {
		return
	}
	// The header is also set for errors: the other member checks the version before the status.
	w.Header()[headerVersion] = []string{t.cfg.Version}
	if !t.checkCompatible(w, r) {
		return
	}
	name, who, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, pathStream), "/")
	kind := streamApp
	switch {
	case name == streamApp.name():
	case name == streamMessage.name():
		kind = streamMessage
	case name == nameCalls && t.cfg.Callee != nil:
	default:
		http.Error(w, "invalid path", http.StatusNotFound)
		return
	}
	from, err := parseID(who)
	if err != nil {
		http.Error(w, "invalid from", http.StatusNotFound)
		return
	}
	if t.cfg.Raft.Removed(from) {
		t.problems.Warn("rejected stream from remote peer because it was removed", "remote-peer-id-from",
			from.String())
		http.Error(w, textRemovedStream, http.StatusGone)
		return
	}
	p := t.peer(from)
	if p == nil || p.temporary {
		t.addRemote(from, strings.SplitN(r.Header.Get(headerPeerURLs), ",", maxURLs+1))
		t.log.Debug("failed to find remote peer in cluster", "remote-peer-id-from", from.String())
		http.Error(w, "error sender not found", http.StatusNotFound)
		return
	}
	if to := r.Header.Get(headerTo); to != t.me.id.String() {
		t.problems.Warn("ignored streaming request; ID mismatch", "remote-peer-id-header", to,
			"remote-peer-id-from", from.String())
		http.Error(w, textOtherReceiver, http.StatusPreconditionFailed)
		return
	}
	if !r.ProtoAtLeast(1, 1) { // older versions of HTTP have no chunks
		http.Error(w, "streams are served over HTTP/1.1 only", http.StatusHTTPVersionNotSupported)
		return
	}
	if name == nameCalls {
		t.serveCalls(w, r, p, reader)
		return
	}
	p.readCapabilities(r.Header)
	t.attach(w, p, kind, reader)
}

// attach takes over the connection of a request and writes a stream to it until it ends.
func (t *Transport) attach(
	w http.ResponseWriter, p *peer, kind streamKind, reader admission.Sender,
) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil { // HTTP/2, which members do not speak to each other
		http.Error(w, "streams are served over HTTP/1.1 only", http.StatusHTTPVersionNotSupported)
		return
	}
	_ = conn.SetDeadline(time.Time{})
	l := newStreamWriter(p, kind, conn)
	l.reader = reader
	watched := make(chan struct{})
	defer func() { <-watched }()
	go func() {
		defer close(watched)
		l.watch()
	}()
	// The new stream must be in place before the peer gets the response. Only then may the peer
	// dial again.
	old := p.slot(kind).Swap(l)
	if p.ctx.Err() != nil {
		l.close() // the peer was removed in the meantime
	} else {
		p.activated()
		p.log.Info("established TCP streaming connection with remote peer", "stream-writer-type",
			kind.String())
	}
	if old != nil {
		old.close()
		p.log.Warn("closed TCP streaming connection with remote peer", "stream-writer-type",
			kind.String())
	}
	l.run(t.streamHead())
}

// streamHead returns the status line and the headers of the response that begins a stream.
func (t *Transport) streamHead() string {
	head := fmt.Sprintf("HTTP/1.1 200 OK\r\n%s: %s\r\n%s: %s\r\n",
		headerCluster, t.me.cluster, headerVersion, t.cfg.Version)
	for _, h := range announcement {
		head += h[0] + ": " + h[1] + "\r\n"
	}
	if t.cfg.Callee != nil {
		head += headerCalls + ": " + callsProtocol + "\r\n"
	}
	head += headerHistory + ": " + t.greeting() + "\r\n"
	if ring := t.cfg.Keyring; ring != nil {
		head += admission.HeaderAnnouncement + ": " + ring.Announcement() + "\r\n"
	}
	return head + "Date: " + time.Now().UTC().Format(http.TimeFormat) +
		"\r\nTransfer-Encoding: chunked\r\n\r\n"
}
