package v2

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

// Auth serves /v2/auth: the users and roles of the v2 API (v2-http.md section 13). Package access
// decides what they may do.
type Auth struct {
	Backend
	log       Proposer
	access    *access.HTTP
	clusterID string
}

// Proposer puts a command into the log and waits for its result.
type Proposer interface {
	Propose(ctx context.Context, q machine.Request) (machine.Result, error)
}

// NewAuth returns the handlers.
func NewAuth(b Backend, p Proposer, a *access.HTTP, clusterID string) *Auth {
	return &Auth{Backend: b, log: p, access: a, clusterID: clusterID}
}

// authError rejects a change of users or roles.
type authError struct {
	status int
	text   string
}

func (e *authError) Error() string { return "auth: " + e.text }

func refuseAuth(status int, format string, args ...any) error {
	return &authError{status, fmt.Sprintf(format, args...)}
}

func authFailure(w http.ResponseWriter, err error) {
	var e *authError
	if errors.As(err, &e) {
		message(w, e.status, "%s", e.Error())
		return
	}
	message(w, http.StatusInternalServerError, "Internal Server Error")
}
