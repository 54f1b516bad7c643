package peer

import (
	"net/http"
	"strings"

	"github.com/cairn-kv/cairn/internal/peer/admission"
)

// statusRetry is not 401, because the audit log would record each first contact of two members.
// No refusal may have the status 403 or 410, at which an etcd stops for good.
const statusRetry = http.StatusPreconditionRequired

// onlyForMembers reports whether a path of the Transport needs the admission. The others have no
// data of users, and a joiner asks them before it can answer. A promotion has its own check.
func onlyForMembers(path string) bool {
	switch path {
	case pathProbing, pathMembers, pathVersion, pathDowngrade:
		return false
	}
	return !strings.HasPrefix(path, pathPromote)
}

// admit reports whether a request may be served. If not, it writes the response, and has not read
// the body.
func (t *Transport) admit(w http.ResponseWriter, r *http.Request) (admission.Sender, bool) {
	ring := t.cfg.Keyring
	if ring == nil {
		return admission.Sender{}, true
	}
	if path := r.URL.Path; path == pathProbing || strings.HasPrefix(path, pathStream) {
		ring.Announce(w.Header())
	}
	if !onlyForMembers(r.URL.Path) {
		return admission.Sender{}, true
	}

	from, _ := parseID(r.Header.Get(headerFrom))
	sender := admission.SenderOf(r.Header, from, t.cfg.HasCredentials(r))
	verdict := ring.Judge(sender)
	if verdict.Action != admission.Admit {
		ring.Announce(w.Header())
		t.refuse(w, r, verdict)
	}
	return sender, verdict.Action == admission.Admit
}

// refuse first gives the answers that need no admission. A process of another cluster, history or
// release acts on them, and its operator needs them.
func (t *Transport) refuse(w http.ResponseWriter, r *http.Request, verdict admission.Verdict) {
	path, method := r.URL.Path, http.MethodPost
	isStream, isRaft := strings.HasPrefix(path, pathStream), strings.HasPrefix(path, pathRaft)
	if isStream || path == pathHashKV {
		method = http.MethodGet
	}
	w.Header()[headerVersion] = []string{t.cfg.Version}
	w.Header()[headerCluster] = []string{t.me.cluster.String()}
	if !allowed(w, r, method) || (isRaft && !t.checkCompatible(w, r)) {
		return
	}

	named, to := r.Header.Get(headerCluster), r.Header.Get(headerTo)
	switch action := verdict.Action; {
	case named != "" && named != t.me.cluster.String():
		http.Error(w, errOtherCluster.Error(), http.StatusPreconditionFailed)
	case action == admission.Gone && isStream:
		http.Error(w, textRemovedStream, http.StatusGone)
	case action == admission.Gone && isRaft:
		writeMessage(w, http.StatusForbidden, textRemoved)
	case to != "" && to != t.me.id.String():
		http.Error(w, textOtherReceiver, http.StatusPreconditionFailed)
	case action == admission.Misdirected:
		writeMessage(w, http.StatusMisdirectedRequest, textMismatch)
	case action == admission.Retry:
		http.Error(w, verdict.Reason, statusRetry)
		return
	default:
		http.Error(w, "only for members: "+verdict.Reason, http.StatusUnauthorized)
	}
	t.problems.Warn("refused a request on the peer port", "reason", verdict.Reason,
		"remote-addr", r.RemoteAddr)
}

// closeUnproven ends the streams whose readers would not be admitted now. A stranger may have
// opened one while the port was open.
func (p *peer) closeUnproven() {
	for _, l := range []*streamWriter{p.app.Load(), p.message.Load()} {
		if l != nil && !p.admits(l.reader) {
			l.close()
		}
	}
	if s := p.callServer.Load(); s != nil && !p.admits(s.sender) {
		s.out.close()
	}
}

// admits reports whether the sender of an earlier request would be admitted now.
func (p *peer) admits(s admission.Sender) bool {
	ring := p.t.cfg.Keyring
	return ring == nil || ring.Judge(s).Action == admission.Admit
}
