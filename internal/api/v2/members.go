package v2

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/advertise"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/textfile"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Membership changes the members of the cluster.
type Membership interface {
	AddMember(ctx context.Context, peerURLs []string, as cluster.Kind) (cluster.Member, error)
	RemoveMember(ctx context.Context, id cluster.ID) error
	UpdateMember(ctx context.Context, id cluster.ID, peerURLs []string) error
}

// maxMemberBody bounds the body of a request, in bytes.
const maxMemberBody = 1 << 20

// memberJSON is a member in the v2 API, which always shows all four fields.
type memberJSON struct {
	ID         string   `json:"id"`
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peerURLs"`
	ClientURLs []string `json:"clientURLs"`
}

func showMember(m cluster.Member) memberJSON {
	some := func(s []string) []string {
		if s == nil {
			return []string{}
		}
		return s
	}
	return memberJSON{m.ID.String(), m.Name, some(m.PeerURLs), some(m.ClientURLs)}
}

// message answers with an error in the form of all v2 routes except the keys.
func message(w http.ResponseWriter, status int, format string, args ...any) {
	access.WriteError(w, status, fmt.Sprintf(format, args...))
}

// answer sends JSON, followed by a line feed.
func answer(w http.ResponseWriter, status int, v any) {
	b, err := json.Marshal(v)
	if err != nil {
		message(w, http.StatusInternalServerError, "Internal Server Error")
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(append(b, '\n'))
}

// Members serves /v2/members (v2-http.md section 10).
type Members struct {
	Backend
	Advertised *advertise.URLs // may be nil

	change Membership
	id     string // ID of the cluster
}

// NewMembers returns the handler.
func NewMembers(b Backend, m Membership, clusterID string) *Members {
	return &Members{Backend: b, change: m, id: clusterID}
}

func (h *Members) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Etcd-Cluster-Id", h.id)
	rest := strings.Trim(strings.TrimPrefix(r.URL.Path, access.MembersPath), "/")
	switch r.Method {
	case http.MethodGet:
		h.get(w, r, rest)
	case http.MethodPost:
		h.add(w, r)
	case http.MethodDelete:
		if id, ok := h.memberID(w, rest); ok {
			h.remove(w, r, id)
		}
	case http.MethodPut:
		if id, ok := h.memberID(w, rest); ok {
			h.update(w, r, id)
		}
	}
}

func (h *Members) get(w http.ResponseWriter, r *http.Request, what string) {
	show := func(m cluster.Member) memberJSON {
		m.ClientURLs = h.Advertised.For(callerOf(r), m)
		return showMember(m)
	}
	v := h.View().Cluster
	switch what {
	case "":
		out := struct {
			Members []memberJSON `json:"members"`
		}{[]memberJSON{}}
		for _, m := range v.Members() {
			out.Members = append(out.Members, show(m))
		}
		answer(w, http.StatusOK, out)
	case "leader":
		m, ok := v.Member(h.Leader())
		if !ok {
			message(w, http.StatusServiceUnavailable, "During election")
			return
		}
		answer(w, http.StatusOK, show(m))
	default:
		message(w, http.StatusNotFound, "Not found")
	}
}

// memberID parses the ID at the end of a path.
func (h *Members) memberID(w http.ResponseWriter, s string) (cluster.ID, bool) {
	if s == "" {
		http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
		return 0, false
	}
	id, err := strconv.ParseUint(s, 16, 64)
	if err != nil {
		message(w, http.StatusNotFound, "No such member: %s", s)
		return 0, false
	}
	return cluster.ID(id), true
}

func (h *Members) add(w http.ResponseWriter, r *http.Request) {
	urls, ok := peerURLs(w, r)
	if !ok {
		return
	}
	m, err := h.change.AddMember(r.Context(), urls, cluster.Voter)
	if err != nil {
		refuseMember(w, err, 0)
		return
	}
	if rec := access.RecordOf(w); rec != nil {
		rec.Members = []uint64{uint64(m.ID)}
	}
	answer(w, http.StatusCreated, showMember(m))
}

func (h *Members) remove(w http.ResponseWriter, r *http.Request, id cluster.ID) {
	if h.View().Cluster.Removed(id) {
		message(w, http.StatusGone, "Member permanently removed: %s", id)
		return
	}
	if err := h.change.RemoveMember(r.Context(), id); err != nil {
		refuseMember(w, err, id)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (h *Members) update(w http.ResponseWriter, r *http.Request, id cluster.ID) {
	urls, ok := peerURLs(w, r)
	if !ok {
		return
	}
	if err := h.change.UpdateMember(r.Context(), id, urls); err != nil {
		refuseMember(w, err, id)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func refuseMember(w http.ResponseWriter, err error, id cluster.ID) {
	switch {
	case errors.Is(err, wire.ErrMemberExist):
		message(w, http.StatusConflict, "membership: ID exists")
	case errors.Is(err, wire.ErrPeerURLExist):
		message(w, http.StatusConflict, "membership: peerURL exists")
	case errors.Is(err, wire.ErrMemberNotFound):
		message(w, http.StatusNotFound, "No such member: %s", id)
	default:
		message(w, http.StatusInternalServerError, "Internal Server Error")
	}
}

// peerURLs reads the URLs from the body of a request.
func peerURLs(w http.ResponseWriter, r *http.Request) ([]string, bool) {
	ct := r.Header.Get("Content-Type")
	if kind, _, err := mime.ParseMediaType(ct); err != nil || kind != "application/json" {
		message(w, http.StatusUnsupportedMediaType, "Bad Content-Type %s, accept application/json", ct)
		return nil, false
	}
	b, err := io.ReadAll(io.LimitReader(r.Body, maxMemberBody))
	var body struct {
		PeerURLs []string `json:"peerURLs"`
	}
	if err == nil {
		err = json.Unmarshal(textfile.Decode(b), &body)
	}
	var urls []string
	if err == nil {
		urls, err = serverurl.Clean(body.PeerURLs)
	}
	if err != nil {
		message(w, http.StatusBadRequest, "%v", err)
		return nil, false
	}
	return urls, true
}

// Machines serves /v2/machines: the client URLs of all members.
type Machines struct {
	Backend
	Advertised *advertise.URLs // may be nil
}

func callerOf(r *http.Request) advertise.Caller {
	return advertise.Caller{From: r.RemoteAddr, Called: r.Host}
}

func (h Machines) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var urls []string
	for _, m := range h.View().Cluster.Members() {
		urls = append(urls, h.Advertised.For(callerOf(r), m)...)
	}
	slices.Sort(urls)
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, strings.Join(urls, ", "))
}
