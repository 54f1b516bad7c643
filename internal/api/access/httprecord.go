package access

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
)

// recorded returns the page, with each request in the audit log.
func (h *HTTP) recorded(methods []httpMethod, page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a := &recorder{ResponseWriter: w, log: h.Audit}
		a.rec = audit.Record{
			Began:  time.Now(),
			API:    "v2",
			From:   r.RemoteAddr,
			Client: address.Network(r.RemoteAddr),
		}
		a.describe(r, methods)
		// recordCaller replaces this when the caller is known. Requests that are refused earlier
		// are counted instead of written in full, so that clients without credentials cannot fill
		// the log.
		a.rec.Nobody = h.Users.View().Enabled || h.V2Users().Enabled
		page.ServeHTTP(a, r.WithContext(context.WithValue(r.Context(), recorderKey{}, a)))
		a.write(http.StatusOK)
	})
}

type recorderKey struct{}

// recorder is a response writer that writes the record of a request when it learns the status of
// the response.
type recorder struct {
	http.ResponseWriter
	log     *audit.Log
	rec     audit.Record
	written bool
}

// unknownPath replaces the path of a page that does not exist. The log never shows such a path,
// because a client may put anything into it, even a secret.
const unknownPath = "unknown path"

var (
	recordedPaths = []string{
		KeysPath,
		MembersPath,
		V2UsersPath,
		V2RolesPath,
		V2EnablePath,
		LogLevelPath,
		CertificatePath,
		SignOutPath,
	}
	recordedMethods = []string{
		http.MethodGet,
		http.MethodHead,
		http.MethodPut,
		http.MethodPost,
		http.MethodDelete,
		http.MethodPatch,
		http.MethodOptions,
	}
)

// describe fills the record from the path and the method.
func (a *recorder) describe(r *http.Request, methods []httpMethod) {
	rec, path, rest := &a.rec, unknownPath, ""
	for _, prefix := range recordedPaths {
		if s, ok := strings.CutPrefix(r.URL.Path, prefix); ok {
			path, rest = prefix, strings.TrimPrefix(s, "/")
			break
		}
	}
	rec.Class = audit.Admin
	if m := find(methods, r.Method); m != nil {
		rec.Class = m.Audit
	}
	rec.Method = methodName(r) + " " + path
	switch path {
	case KeysPath:
		rec.Touch(keyOperations[r.Method], "", []byte("/"+rest), nil)
	case MembersPath:
		if id, err := strconv.ParseUint(rest, 16, 64); err == nil {
			rec.Members = []uint64{id}
		}
	case CertificatePath, SignOutPath:
		rec.API = "v3"
	case V2UsersPath:
		rec.OfUser = rest
	case V2RolesPath:
		rec.OfRole = rest
	}
}

// methodName returns the method of a request. The log names only the usual ones: a client may send
// any text.
func methodName(r *http.Request) string {
	if !slices.Contains(recordedMethods, r.Method) {
		return "other"
	}
	return r.Method
}

var keyOperations = map[string]string{
	http.MethodGet:    "get",
	http.MethodHead:   "get",
	http.MethodPut:    "set",
	http.MethodPost:   "create",
	http.MethodDelete: "delete",
}

// RecordOf returns the record of the request that is being answered, nil if the audit log does not
// want one.
func RecordOf(w http.ResponseWriter) *audit.Record {
	if a, ok := w.(*recorder); ok {
		return &a.rec
	}
	return nil
}

// recordCaller notes the user who calls. login is the name of a request with a wrong password.
func recordCaller(r *http.Request, user, login string) {
	if a, ok := r.Context().Value(recorderKey{}).(*recorder); ok {
		a.rec.User, a.rec.Login, a.rec.Nobody = user, login, user == ""
	}
}

func (a *recorder) write(status int) {
	if a.written {
		return
	}
	a.written = true
	a.rec.Code = strconv.Itoa(status)
	a.rec.Refused = a.rec.Refused || status == http.StatusUnauthorized
	if a.rec.Refused && a.rec.Class == audit.None {
		a.rec.Class = audit.Admin // a refusal has a record on every page
	}
	if a.rec.User == "" && (a.rec.Refused || strings.HasSuffix(a.rec.Method, unknownPath)) {
		a.rec.Nobody = true
	}
	a.rec.Revision, _ = strconv.ParseInt(a.Header().Get("X-Etcd-Index"), 10, 64)
	a.log.Write(&a.rec)
}

// WriteHeader implements http.ResponseWriter.
func (a *recorder) WriteHeader(status int) {
	a.write(status)
	a.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (a *recorder) Write(b []byte) (int, error) {
	a.write(http.StatusOK)
	return a.ResponseWriter.Write(b)
}

// Unwrap lets http.ResponseController flush.
func (a *recorder) Unwrap() http.ResponseWriter { return a.ResponseWriter }
