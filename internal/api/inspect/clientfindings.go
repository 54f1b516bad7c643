package inspect

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/api/programs"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// clientFindings returns what is wrong with the programs and the certificates of clients, as far as
// a user may see it. Only root sees the certificates of other users.
func (s *Server) clientFindings(
	ctx context.Context, who auth.Identity, seen []doctor.ClientCertificate,
) (found []doctor.Finding) {
	snapshot := s.programs.Snapshot(ctx)
	v := s.member.View()
	if snapshot.Unknown == "" && len(snapshot.Report.Problems) > 0 {
		readable, _ := v.Auth.Ranges(who, false) // none after an error
		mayRead := newKeyspace(v, readable, wire.Range{}).covers
		found = doctor.Programs(programs.Visible(snapshot.Report, "", mayRead))
	}
	if unknown := snapshot.UnknownOf(""); unknown != "" {
		found = append(found, doctor.ProgramsUnknown(string(unknown)))
	}
	if v.Auth.Admin(who) != nil {
		seen = slices.DeleteFunc(slices.Clone(seen), func(c doctor.ClientCertificate) bool {
			return c.Name != who.User
		})
	}
	return append(found, doctor.ClientCertificates(seen, time.Now())...)
}

// ClientFindings returns the page at doctor.ClientsPath. caller returns the user of a request.
func (s *Server) ClientFindings(caller func(*http.Request) auth.Identity) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		found := s.clientFindings(r.Context(), caller(r), s.report(r.Context()).certificates)
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(doctor.NewClientsPage(found)) // the client may have gone
	})
}
