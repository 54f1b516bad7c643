package etcdutl

import (
	"context"
	"crypto/tls"
	"os"
	"strconv"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/datadir"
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

// joinsByAutopilot reports whether this restore runs before each start of a member that can join.
//
// The server decides whether it uses a backup (datadir.Dir.Offer). One look at the cluster only
// saves the restore, which may take long, or fail because the backup is gone.
func (r *restoreFlags) joinsByAutopilot() bool {
	on, _ := strconv.ParseBool(r.memberOption("autopilot"))
	return on && r.ifEmpty
}

const joins = ", and this member joins it by autopilot: nothing was restored."

// reasonToJoin returns a line that says why the member would not use restored data, or "".
func (r *restoreFlags) reasonToJoin(
	ctx context.Context, first *bootstrap.Cluster, dir datadir.Scanned,
) (string, error) {
	switch {
	case dir.HasStandby || r.archive.Finish:
		return "", nil // no disk was lost
	case r.memberOption("initial-cluster-state") == "existing":
		return "initial-cluster-state says that the cluster exists" + joins +
			" If no member has newer data, restore without --if-empty.\n", nil
	case len(first.Members) == 1:
		return "", nil
	}
	url, err := r.runningCluster(ctx, first)
	if url == "" {
		return "", err
	}
	return "The cluster runs at " + url + joins + "\n", nil
}

// runningCluster returns the URL of a listed member whose cluster has served, or "".
func (r *restoreFlags) runningCluster(
	ctx context.Context, first *bootstrap.Cluster,
) (string, error) {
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
	auto, _ := strconv.ParseBool(r.memberOption("peer-auto-tls"))
	config.InsecureSkipVerify = auto && r.memberOption("peer-cert-file") == ""
	others := peer.NewClient(func() *tls.Config { return config.Clone() }, nil, bootstrap.AskWithin)
	defer others.Close()
	return first.ServedAt(ctx, others), nil
}

const offerMayWait = "Note: with --if-empty and autopilot, the member waits unless all members " +
	"start, and may found a cluster. If the cluster has run before, and all its disks are lost, " +
	"repeat this command without --if-empty."
