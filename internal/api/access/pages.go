package access

import (
	"encoding/json"
	"net/http"
	"strings"

	"github.com/cairn-kv/cairn/internal/api/access/audit"
)

// Mux is an http.ServeMux for pages that have a row in the table of endpoints.
type Mux struct {
	mux  *http.ServeMux
	http *HTTP
}

// NewMux makes a Mux without pages.
func (h *HTTP) NewMux() *Mux { return &Mux{http.NewServeMux(), h} }

// Handle adds a page.
func (m *Mux) Handle(path string, page http.Handler) { m.mux.Handle(path, m.http.Page(path, page)) }

// HandleFunc adds a page.
func (m *Mux) HandleFunc(path string, page http.HandlerFunc) { m.Handle(path, page) }

// ServeHTTP implements http.Handler.
func (m *Mux) ServeHTTP(w http.ResponseWriter, r *http.Request) { m.mux.ServeHTTP(w, r) }

// Page returns the page behind the checks that its row in the table of endpoints asks for: the
// method, the record in the audit log, and the permission of the caller. A page without a row is a
// mistake in the program: it panics.
func (h *HTTP) Page(path string, page http.Handler) http.Handler {
	methods, _, ok := row(pages, path)
	if !ok {
		panic("access: the page " + path + " has no row in internal/api/access/endpoints.go")
	}
	checked := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m := find(methods, r.Method)
		if m == nil {
			methodNotAllowed(w, methods)
			return
		}
		if h.permits(w, r, m.Permission) {
			page.ServeHTTP(w, r)
		}
	})
	if h.Audit == nil || methods[0].Audit == audit.None {
		return checked
	}
	return h.recorded(methods, checked)
}

// Routes lists the pages for clients as "METHOD PATH", in any order. The method may be "*".
func Routes() (all []string) {
	for path, methods := range pages {
		for _, m := range methods {
			all = append(all, m.name+" "+path)
		}
	}
	return all
}

// permits reports whether the caller has a permission. If not, it answers the request.
func (h *HTTP) permits(w http.ResponseWriter, r *http.Request, p Permission) bool {
	switch p {
	case Anyone, Gateway, Keys:
		return true
	case AnyUser:
		return h.allowUser(w, r)
	case Certified:
		return h.allowCertified(w, r)
	case V3Administrator:
		return !h.Users.View().Enabled || h.allowAdministrator(w, r)
	case Administrator:
		return h.allowAdministrator(w, r)
	}
	refuse(w, http.StatusForbidden, "The server has no permission rule for this page")
	return false
}

func find(methods []httpMethod, name string) *httpMethod {
	for i := range methods {
		if m := &methods[i]; m.name == name || m.name == anyMethod {
			return m
		}
	}
	return nil
}

// methodNotAllowed refuses a method that a page does not have.
func methodNotAllowed(w http.ResponseWriter, methods []httpMethod) {
	var names []string
	for _, m := range methods {
		names = append(names, m.name)
	}
	w.Header().Set("Allow", strings.Join(names, ","))
	http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
}

// WriteError answers with an error in the form of all pages of the v2 API but the keys.
func WriteError(w http.ResponseWriter, status int, text string) {
	if rec := RecordOf(w); rec != nil {
		rec.Error = text
	}
	b, err := json.Marshal(map[string]string{"message": text})
	if err != nil {
		panic(err) // a string has a JSON form
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(b)
}
