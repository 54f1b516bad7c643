package refusal

import (
	"strings"

	"google.golang.org/grpc/status"
)

const (
	// StartingPrefix comes before what a starting member waits for.
	StartingPrefix = "cairn: this member does not serve clients yet: "
	// EarlySetting is a setting of HTTP/2. With the value 1, a client asks a starting member to
	// finish the handshake. Other servers ignore it, as RFC 9113 demands.
	EarlySetting = 0xfca1
	// EarlyProtocol asks for the same in the handshake of TLS. A client offers it after "h2", and
	// no server chooses it.
	EarlyProtocol = "cairn-early"
)

// IsStarting reports whether a member has refused a call because it does not serve yet.
func IsStarting(err error) bool {
	return strings.HasPrefix(status.Convert(err).Message(), StartingPrefix)
}
