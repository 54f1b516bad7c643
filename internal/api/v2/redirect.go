package v2

import (
	"net/http"

	"github.com/cairn-kv/cairn/internal/wire"
)

func alwaysWell() (wire.Health, <-chan struct{}) { return wire.Health{}, nil }

// redirect refuses a request on a sick member, if its client has asked for that.
func (k *Keys) redirect(w http.ResponseWriter, r *http.Request) (refused bool) {
	h, _ := k.Health()
	if h.Stage == wire.StageLasting && h.Redirects() {
		w.Header().Set("Connection", "close") // a load balancer may choose another member then
	}
	if !h.Sick() || !h.Redirects() || r.Header.Get(wire.RetryHeader) == "" {
		return false
	}
	w.Header().Set(wire.RefusedHeader, h.Cause.String())
	keyError(w, wire.Unavailable(h.Cause.Text()))
	return true
}

// watchMustMove reports whether a watch should wait on another member.
func watchMustMove(r *http.Request, h wire.Health) bool {
	return h.Stage >= wire.StageLasting && h.Redirects() &&
		(h.Cause == wire.CauseCorrupt || r.Header.Get(wire.RetryHeader) != "")
}
