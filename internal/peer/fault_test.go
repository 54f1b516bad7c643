package peer

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestAFaultSaysOnlyWhatTheMemberHasShown(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for _, c := range []struct {
		err  error
		want wire.LinkFault
	}{
		{refused, wire.LinkDown},
		{&net.OpError{Op: "proxyconnect", Err: refused}, ""},
		{context.DeadlineExceeded, ""},
		{&net.OpError{Op: "remote error", Err: io.EOF}, wire.LinkCertificate},
		{&tls.CertificateVerificationError{Err: io.EOF}, wire.LinkCertificate},
		{ErrSecret, wire.LinkSecret},
	} {
		require.Equal(t, c.want, FaultOf(fmt.Errorf("get: %w", c.err)), c.err)
	}
}
