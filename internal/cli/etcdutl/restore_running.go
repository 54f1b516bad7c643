package etcdutl

import (
	"context"
	"crypto/tls"
	"os"
	"strconv"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
)

// memberOption returns an option of the member, from its file or else from its variable.
func (r *restoreFlags) memberOption(name string) string {
	if r.configFile != "" {
		return r.fileSettings[name]
	}
	return os.Getenv(variableOf(name))
}

// runningCluster returns the URL of a listed member whose cluster has served, if this member would
// join it by autopilot. A restore before each start must not fill a lost disk with old data.
func (r *restoreFlags) runningCluster(ctx context.Context, c *bootstrap.Cluster) (string, error) {
	if on, _ := strconv.ParseBool(r.memberOption("autopilot")); !on || !r.ifEmpty {
		return "", nil
	}
	files := tlsfiles.Files{CA: r.memberOption("peer-trusted-ca-file")}
	for _, pair := range []string{"peer-", "peer-client-"} {
		if cert := r.memberOption(pair + "cert-file"); cert != "" {
			files.Cert, files.Key = cert, r.memberOption(pair+"key-file")
		}
	}
	config, err := files.Config()
	if err != nil {
		return "", err
	}
	// Members do not verify self-signed certificates either.
	config.InsecureSkipVerify, _ = strconv.ParseBool(r.memberOption("peer-auto-tls"))
	others := peer.NewClient(func() *tls.Config { return config.Clone() }, nil, bootstrap.AskWithin)
	defer others.Close()
	return c.ServedAt(ctx, others), ctx.Err()
}
