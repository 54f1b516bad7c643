package etcdutl

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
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
// saves the restore, which may take long, or fail because the backup is gone. A standby still needs
// the answers of all: after its promotion, it has to start with a majority.
func (r *restoreFlags) joinsByAutopilot() bool {
	on, _ := strconv.ParseBool(r.memberOption("autopilot"))
	return on && r.ifEmpty
}

// answerRollCall serves the other restores at the peer addresses, until stop.
func (r *restoreFlags) answerRollCall(call *bootstrap.RollCall) (stop func(), err error) {
	if len(call.Cluster.Members) == 1 || !r.archive.Follow {
		return func() {}, nil
	}
	urls, err := serverurl.Parse(cmp.Or(r.memberOption("listen-peer-urls"), r.peerURLs))
	if err != nil {
		return nil, err
	}
	server := &http.Server{Handler: call, ReadTimeout: bootstrap.AskWithin}
	stop = func() { _ = server.Shutdown(context.Background()) }
	for _, u := range urls {
		l, err := net.Listen("tcp", u.Host)
		if err != nil {
			stop()
			return nil, fmt.Errorf("the other members cannot ask this one: %w. %s", err, restoreNow)
		}
		go func() { _ = server.Serve(l) }()
	}
	return stop, nil
}

const restoreNow = "If no member has newer data, restore without --if-empty"

// reasonToJoin returns a line that says why the member must start empty, or "".
func (r *restoreFlags) reasonToJoin(
	ctx context.Context, call *bootstrap.RollCall, dir datadir.Dir, out io.Writer,
) (string, error) {
	const joins = ", and this member joins it by autopilot: nothing was restored."
	switch {
	case dir.HasStandby() || r.archive.Finish:
		return "", nil // no disk was lost, and a failover must not wait for a dead standby
	case r.memberOption("initial-cluster-state") == "existing":
		return "initial-cluster-state says that the cluster exists" + joins + " " + restoreNow +
			".\n", nil
	case len(call.Cluster.Members) == 1:
		return "", nil
	}
	url, err := r.runningCluster(ctx, call, out)
	if url == "" {
		return "", err
	}
	return "The cluster runs at " + url + joins + "\n", nil
}

// runningCluster returns the URL of a listed member whose cluster has served. For a standby, it
// returns "" only when all members have answered.
func (r *restoreFlags) runningCluster(ctx context.Context, call *bootstrap.RollCall, out io.Writer,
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
	call.Peers = others
	var told []string
	for {
		url, silent := call.Ask(ctx)
		if len(silent) == 0 || !r.archive.Follow {
			return url, nil
		}
		if names := slices.Sorted(maps.Keys(silent)); !slices.Equal(names, told) {
			told = names
			_, _ = fmt.Fprintf(out, "Waiting for %s (%v): a silent member may have newer data. "+
				"Run this command for all members at the same time. %s.\n",
				strings.Join(names, ", "), silent[names[len(names)-1]], restoreNow)
		}
		if clock.Sleep(ctx, time.Second) != nil {
			return "", errors.New("interrupted: nothing was restored")
		}
	}
}
