package access

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// HTTPConfig is what an HTTP is made from.
type HTTPConfig struct {
	Users *Users // of the v3 API
	// V2 reports whether the v2 API is served. If it is not, its users are ignored.
	V2 bool
	// Certificates reports whether a verified certificate names a user (--client-cert-auth).
	Certificates bool
	Audit        *audit.Log // nil for none
	// Limited counts a request that exceeds a limit of operations per second; nil counts none.
	Limited func(error)
}

// HTTP decides who calls over HTTP and what the caller may do, for all pages except those of the
// JSON gateway. It knows the users and roles of the v2 API (v2-http.md section 13). Authentication
// of the v3 API takes precedence while it is on: then every caller must be a user, and
// administrators need the role root of the v3 API.
type HTTP struct {
	HTTPConfig
	view  func() *machine.View
	users v2UsersCache

	rechecks rechecks
}

// NewHTTP makes an HTTP. view returns the state after the last applied batch.
func NewHTTP(view func() *machine.View, cfg HTTPConfig) *HTTP {
	return &HTTP{view: view, HTTPConfig: cfg}
}

// V2Users returns the users of the v2 API as this member has them.
func (h *HTTP) V2Users() *V2Users {
	if !h.V2 {
		return noV2Users
	}
	return h.users.of(h.view().Tree)
}

const (
	noCredentials = "Insufficient credentials"
	// needsRoot and needsUser say what to do while authentication of the v3 API is on.
	needsRoot = noCredentials + ": authentication is on, so this needs the name and password of a v3 user with the role root"
	needsUser = noCredentials + ": authentication is on, so this needs the name and password of a user"
)

// httpCaller is the sender of a request: a user of the v3 API, a user of the v2 API, or nobody.
type httpCaller struct {
	v3    auth.Identity // zero if the caller is not a user of the v3 API
	v2    V2User
	named bool // v2 is set
}

// caller finds the sender of a request. A name and password may be those of a user of each API:
// v2First says which one counts then.
func (h *HTTP) caller(r *http.Request, s *V2Users, v3 *auth.View, v2First bool) (c httpCaller,
	err error) {
	if r.Header.Get("Authorization") == "" {
		c.v2, c.named = h.certified(r, s)
		recordCaller(r, c.v2.User, "")
		return c, nil
	}
	name, secret, basic := r.BasicAuth()
	if !basic {
		if v3.Enabled {
			token := bearerOf(r)
			c.v3, err = h.Users.FromToken(r.Context(), token)
			h.Users.Refusals.Token(token, r.RemoteAddr, err)
		} else {
			err = ErrDenied
		}
		if err != nil {
			return httpCaller{}, ErrDenied
		}
		recordCaller(r, c.v3.User, "")
		return c, nil
	}
	recordCaller(r, "", name)
	u := s.Users[name]
	hashes := []string{u.Password}
	if v3.Enabled {
		hashes = append(hashes, hashOf(v3, name))
	}
	first := 0 // index of the v2 API's hash
	if v3.Enabled && !v2First {
		first = 1
		slices.Reverse(hashes)
	}
	i, err := h.Users.Passwords.Match(r.Context(), h.attempt(r, name, secret), hashes...)
	switch {
	case err != nil:
		return c, err
	case i < 0:
		h.Users.Refusals.Login(name, r.RemoteAddr)
		return c, ErrDenied
	case i == first:
		c.v2, c.named = u, true
	default:
		c.v3 = Named(v3, name)
	}
	recordCaller(r, name, "")
	return c, nil
}

func (h *HTTP) attempt(r *http.Request, name, secret string) password.Attempt {
	return password.Attempt{
		User:      name,
		From:      r.RemoteAddr,
		MayBeFile: name == auth.Root,
		Password:  secret,
		Cost: func() int {
			cost := HashCost(h.Users.View())
			for _, u := range h.V2Users().Users { // in any order
				cost = max(cost, password.Cost(u.Password))
			}
			return cost
		},
	}
}

// hashOf returns the hash of a user's password, "" if there is no such user, or the user has no
// password.
func hashOf(v3 *auth.View, name string) string {
	if u, ok := v3.User(name); ok {
		return string(u.Hash)
	}
	return ""
}

// certified returns the user of the v2 API that a certificate names.
func (h *HTTP) certified(r *http.Request, s *V2Users) (V2User, bool) {
	name := h.certificate(r)
	u, ok := s.Users[name]
	return u, ok && name != ""
}

// certificate returns the common name of the caller's own certificate, and never that of a CA. The
// certificate of a browser or of a proxy names no caller: a browser shows its certificate for the
// pages of any site, and a proxy for all its clients.
func (h *HTTP) certificate(r *http.Request) string {
	if !h.Certificates || r.TLS == nil || FromOtherSite(r) || forwarded(r.Header.Values) {
		return ""
	}
	return holderOf(r.TLS)
}

// holderOf returns the common name of a verified certificate, or "".
func holderOf(c *tls.ConnectionState) string {
	if len(c.VerifiedChains) == 0 || len(c.VerifiedChains[0]) == 0 {
		return ""
	}
	return c.VerifiedChains[0][0].Subject.CommonName
}

// FromOtherSite reports whether a browser sends a request for a page of another site.
func FromOtherSite(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin": // no page can set this header, and a proxy may have replaced Host
		return false
	case "", "none":
	default:
		return true
	}
	origin := r.Header.Get("Origin")
	if origin == "" {
		return false
	}
	u, err := url.Parse(origin)
	return err != nil || !strings.EqualFold(u.Host, r.Host)
}

// allowAdministrator reports whether the caller may change members, users, roles and the log level:
// with the role root of the v3 API while its authentication is on, else with that of the v2 API if
// its authentication is on. If not, it answers the request.
func (h *HTTP) allowAdministrator(w http.ResponseWriter, r *http.Request) bool {
	v3, s := h.Users.View(), h.V2Users()
	if !v3.Enabled && !s.Enabled {
		return true
	}
	c, err := h.caller(r, s, v3, false)
	switch {
	case err != nil && !errors.Is(err, ErrDenied):
		callerUnknown(w, err)
	case v3.Enabled:
		if err == nil && v3.Admin(c.v3) == nil {
			return true
		}
		status := http.StatusUnauthorized
		if err == nil && (c.named || c.v3.User != "") {
			status = http.StatusForbidden // the caller is known, and does not have the role
		}
		refuse(w, status, needsRoot)
	case c.named && slices.Contains(c.v2.Roles, V2Root):
		return true
	default:
		refuse(w, http.StatusUnauthorized, noCredentials)
	}
	return false
}

// allowUser reports whether the caller is a user of either API, or authentication of the v3 API is
// off. If not, it answers the request.
func (h *HTTP) allowUser(w http.ResponseWriter, r *http.Request) bool {
	v3 := h.Users.View()
	if !v3.Enabled {
		return true
	}
	c, err := h.caller(r, h.V2Users(), v3, false)
	if name := h.certificate(r); err == nil && !c.named && c.v3.User == "" && name != "" {
		c.v3 = Named(v3, name) // a certificate is enough here, as it is for Status over gRPC
	}
	switch {
	case err != nil && !errors.Is(err, ErrDenied):
		callerUnknown(w, err)
	case err == nil && (c.named || v3.Known(c.v3) == nil):
		return true
	default:
		refuse(w, http.StatusUnauthorized, needsUser)
	}
	return false
}

// Identity returns the user of the v3 API who has sent a request, or nobody. It is for a page with
// the permission AnyUser whose content depends on the user.
func (h *HTTP) Identity(r *http.Request) auth.Identity {
	v3 := h.Users.View()
	if !v3.Enabled {
		return auth.Identity{}
	}
	if name := h.certificate(r); name != "" && r.Header.Get("Authorization") == "" {
		return Named(v3, name)
	}
	c, _ := h.caller(r, h.V2Users(), v3, false) // nobody after an error
	return c.v3
}

// callerUnknown answers a request whose sender could not be found out.
func callerUnknown(w http.ResponseWriter, err error) {
	status := http.StatusInternalServerError
	if errors.Is(err, password.ErrTooMany) {
		status = http.StatusTooManyRequests
	}
	WriteError(w, status, err.Error())
}

func refuse(w http.ResponseWriter, status int, text string) {
	if rec := RecordOf(w); rec != nil {
		rec.Refused = true
	}
	WriteError(w, status, text)
}
