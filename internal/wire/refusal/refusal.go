// Package refusal recognizes the errors with which a sick member sends a client to another one.
// The refused call has had no effect, and never will.
package refusal

import (
	"strings"

	"google.golang.org/grpc/status"
)

const (
	// Prefix comes before the reason.
	Prefix = "cairn: this member cannot serve now, try another one: "
	// NoConnection refuses a login.
	NoConnection = "there is no connection available"
)

// Patient is a key in the context of a call. With it, cairn's client counts no refusal as an
// attempt for a request timeout, however few attempts it may make.
type Patient struct{}

// Is reports whether err is a refusal.
func Is(err error) bool {
	s, ok := status.FromError(err)
	return ok && (strings.HasPrefix(s.Message(), Prefix) || s.Message() == NoConnection)
}
