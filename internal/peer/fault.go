package peer

import (
	"crypto/tls"
	"errors"
	"net"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// FaultOf returns the code for the error of a request to a peer.
func FaultOf(err error) wire.LinkFault {
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case op != nil && op.Op == "proxyconnect": // it tells nothing of the member
	case errno.IsConnectionRefused(err):
		return wire.LinkDown
	case errors.Is(err, cluster.ErrStarting):
		return wire.LinkStarting
	case errors.Is(err, errOtherCluster):
		return wire.LinkOtherCluster
	case errors.Is(err, errOlderRelease), errors.Is(err, errTooOld):
		return wire.LinkOlderRelease
	case errors.Is(err, ErrSecret), clustersecret.Differs(err):
		return wire.LinkSecret
	case op != nil && op.Op == "remote error", // an alert of TLS
		errors.As(err, new(*tls.CertificateVerificationError)):
		return wire.LinkCertificate
	case errors.As(err, new(clustersecret.GreetingError)):
		return wire.LinkRejected
	}
	return ""
}
