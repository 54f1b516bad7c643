package access

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// signInHeader must have the value "certificate". A form cannot send a header, and Sites allows
// this one to no other site, not even with --cors.
const signInHeader = "Cairn-Sign-In"

const noCertifiedUser = "The certificate names no user"

// fromOwnPage reports whether a script of this member's own pages sends a request. A browser shows
// its certificate for the pages of every site, so a request that does not say where it comes from
// is not enough.
func fromOwnPage(r *http.Request) bool {
	return r.Header.Get("Sec-Fetch-Site") == "same-origin" &&
		strings.EqualFold(r.Header.Get("Origin"), "https://"+r.Host) &&
		r.Header.Get(signInHeader) == "certificate"
}

// allowCertified reports whether the caller has the permission Certified. If not, it answers the
// request.
func (h *HTTP) allowCertified(w http.ResponseWriter, r *http.Request) bool {
	if !fromOwnPage(r) {
		refuse(w, http.StatusForbidden, "Only the web console of this member may ask for this")
		return false
	}
	if name := h.certificate(r); name != "" {
		recordCaller(r, "", name)
		v := h.Users.View()
		if _, ok := v.User(name); ok && v.Enabled {
			return true
		}
	}
	refuse(w, http.StatusUnauthorized, noCertifiedUser)
	return false
}

// SignIn returns the page at CertificatePath, for a Mux. It answers with a token of the user whom
// the caller's certificate names. login makes the token.
func (h *HTTP) SignIn(login func(ctx context.Context, user string) (string, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user := h.certificate(r)
		token, err := login(r.Context(), user)
		switch {
		case errors.Is(err, wire.ErrAuthFailed): // the user was removed a moment ago
			refuse(w, http.StatusUnauthorized, noCertifiedUser)
		case err != nil:
			WriteError(w, http.StatusServiceUnavailable, err.Error())
		default:
			recordCaller(r, user, "")
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Cache-Control", "no-store")
			_ = json.NewEncoder(w).Encode(map[string]string{"token": token})
		}
	})
}

// Proposer writes a command to the log, and returns its result.
type Proposer func(context.Context, wire.Kind, proto.Message) (machine.Result, error)

// SignOut returns the page at SignOutPath, for a Mux. It ends the token of the request on all
// members. Other tokens of the user stay valid.
func (h *HTTP) SignOut(propose Proposer) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		token := bearerOf(r)
		id, err := h.Users.FromToken(ctx, token)
		if err != nil {
			refuse(w, http.StatusUnauthorized, "The header Authorization has no valid token")
			return
		}
		entry := machine.SignOut(h.Users.Tokens.SignOutText(token, id.User))
		_, err = propose(ctx, wire.KindAuthenticate, entry)
		if err == nil { // the result comes a moment before the token is gone
			err = h.Users.AwaitApplied(ctx, h.view().Applied)
		}
		if err != nil {
			WriteError(w, http.StatusServiceUnavailable, err.Error())
			return
		}
		h.Users.signOuts.Save()
		w.WriteHeader(http.StatusNoContent)
	})
}

func bearerOf(r *http.Request) string {
	return strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
}

// SignedOut reports whether a sign-out has ended the caller's token. A stream outlives the expiry
// of its token, but not that.
func (g *GRPC) SignedOut(ctx context.Context) bool {
	return g.countSignOuts() > 0 && g.View().Auth.Enabled && g.Users.signOuts.Has(tokenOf(ctx))
}

func (g *GRPC) countSignOuts() uint64 {
	if g.Users == nil {
		return 0
	}
	return g.Users.signOuts.Count()
}
