package admin

import (
	"encoding/json"
	"expvar"
	"fmt"
	"net/http"
	"net/http/pprof"
	"runtime"
	"strconv"

	"golang.org/x/net/trace"

	"github.com/cairn-kv/cairn/internal/api/access"
)

// debugRoutes adds the pages for debugging.
func (p *Pages) debugRoutes(mux *access.Mux) {
	add := mux.HandleFunc
	add("/debug/vars", p.vars)
	if p.cfg.Pprof {
		ProfileRoutes(mux.Handle)
	}
	if p.cfg.Traces {
		// The handlers of package trace accept only localhost, so this calls the functions below
		// them.
		add("/debug/requests", func(w http.ResponseWriter, r *http.Request) {
			trace.Render(w, r, true)
		})
		add("/debug/events", func(w http.ResponseWriter, r *http.Request) {
			trace.RenderEvents(w, r, true)
		})
	}
}

// ProfileRoutes adds the profiles of this process.
func ProfileRoutes(add func(pattern string, h http.Handler)) {
	runtime.SetMutexProfileFraction(5) // one wait of five, as in etcd. Without it, there is none
	for name, h := range map[string]http.HandlerFunc{
		"": pprof.Index, "cmdline": pprof.Cmdline, "profile": pprof.Profile,
		"symbol": pprof.Symbol, "trace": pprof.Trace,
	} {
		add("/debug/pprof/"+name, h)
	}
}

// raftStatus is raft's state in the form of /debug/vars.
type raftStatus struct {
	ID       string         `json:"id"`
	Term     uint64         `json:"term"`
	Vote     string         `json:"vote"`
	Commit   uint64         `json:"commit"`
	Lead     string         `json:"lead"`
	State    string         `json:"raftState"`
	Applied  uint64         `json:"applied"`
	Progress map[string]any `json:"progress"`
	Target   string         `json:"leadtransferee"`
}

// vars answers /debug/vars: the variables of the process and two of the member. It writes the
// member's variables itself, because expvar accepts each name only once in a process, which may
// hold several members.
func (p *Pages) vars(w http.ResponseWriter, _ *http.Request) {
	v := p.View()
	st := raftStatus{ID: p.MemberID().String(), Term: v.Term, Vote: "0", Commit: p.Committed(),
		Lead:  p.Leader().String(),
		State: "StateFollower", Applied: v.Applied, Progress: map[string]any{}, Target: "0"}
	if p.IsLeader() {
		st.State, st.Vote = "StateLeader", st.ID
	}
	raft, err := json.Marshal(st)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	fmt.Fprintf(w, "{\n%q: %s,\n%q: %s", "file_descriptor_limit", strconv.FormatInt(int64(fileLimit()),
		10), "raft.status", raft)
	expvar.Do(func(kv expvar.KeyValue) { fmt.Fprintf(w, ",\n%q: %s", kv.Key, kv.Value) })
	fmt.Fprint(w, "\n}\n")
}
