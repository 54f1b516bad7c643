package runcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

func TestMistakesInTheArguments(t *testing.T) {
	for line, want := range map[string]string{
		"--env a -- env":                              "",
		"--service web --addr :80":                    "",
		"--service web --addr :80 --env w -- env":     "",
		"--env a --allow LD_* -- env":                 "the name of one variable",
		"--files a=b --files c=bb --watch -- env":     "",
		"--files a -- env":                            "a prefix and a folder",
		"--files a=~/b -- env":                        "write $HOME",
		"--files a=b --files c=b/d -- env":            "its own folder",
		"--files a=b/d --files c=b -- env":            "its own folder",
		"--service a/w --addr :80 --files a=b -- env": "would become files",
		"--env a env":                                 "name the program behind --",
		"--service web --addr :80 --env a":            "name the program behind --",
		"-- env":                                      "or a name to --service",
		"--service web --addr :80 --watch -- env":     "give a prefix to --env",
		"--service web -- env":                        "give --service and --addr",
		"--env a --health /ok -- env":                 "give --service and --addr",
		"--service web --addr 80":                     "is no address",
		"--service web --addr :80 --ttl 0":            "give --ttl from 1",
		"--service web --addr :80 --health ok":        "is no health check",
		"--service web --addr :80 --layout consul":    "is no layout",
		"--service a/web --addr :80 --env a -- env":   "would become variables",
		"--service w --addr :80 --layout kratos --env /microservices/w-env -- env": "would take",

		"--service web --addr :80 --health-host a": "needs a check with HTTP or gRPC",
		"--env a --meta zone=b -- env":             "give --service and --addr",
		"--service web --addr :80 --meta zone":     "--meta: ",
		"--service a --addr :80 --env a/b -- env":  "would take the settings",
	} {
		var o options
		cmd := &cobra.Command{}
		o.addFlags(cmd.Flags())
		require.NoError(t, cmd.ParseFlags(strings.Fields(line)))
		o.program = cmd.Flags().Args()
		if err := o.check(cmd); want == "" {
			require.NoError(t, err, line)
		} else {
			require.ErrorContains(t, err, want, line)
		}
	}
}

func TestMetaReachesTheListing(t *testing.T) {
	var o options
	cmd := &cobra.Command{}
	o.addFlags(cmd.Flags())
	require.NoError(t, cmd.ParseFlags(strings.Fields("--service w --meta a=1,2 --meta b=3")))
	cfg := o.instance(&frame.Session{}, client.Config{})
	require.Equal(t, []string{"a=1,2", "b=3"}, cfg.Listing.Meta)
}

func TestAllowPassesAVariableOnToTheProgram(t *testing.T) {
	keys := layerOf("a/", "java/opts", "-Xmx1g", "https_proxy", "new").keys
	for flags, want := range map[string]string{
		"":                              "--allow JAVA_OPTS",
		"--allow JAVA_OPTS":             "replaces a proxy",
		"--allow JAVA_OPTS,https_proxy": "",
	} {
		o := options{environ: []string{"HTTPS_PROXY=own"}}
		cmd := &cobra.Command{}
		o.addFlags(cmd.Flags())
		require.NoError(t, cmd.ParseFlags(strings.Fields("--env a "+flags)))
		settings := o.source().Settings(follow.Position{Revision: 1}, 0,
			[][]*mvccpb.KeyValue{keys})
		if want != "" {
			require.ErrorContains(t, settings.Refusal, want)
			continue
		}
		require.NoError(t, settings.Refusal)
		require.Equal(t, []string{"HTTPS_PROXY=own", "HTTPS_PROXY=new", "JAVA_OPTS=-Xmx1g",
			"https_proxy=new"}, o.environOf(settings))
	}
}

func TestTheDelayFitsTheCallersOfTheLayout(t *testing.T) {
	for flags, want := range map[string]time.Duration{
		"--layout traefik":                   3 * time.Second,
		"--layout kitex":                     6 * time.Second,
		"--layout kitex --shutdown-delay 3s": 3 * time.Second,
	} {
		var o options
		cmd := &cobra.Command{}
		o.addFlags(cmd.Flags())
		require.NoError(t, cmd.ParseFlags(strings.Fields("--service web --addr :80 "+flags)))
		require.NoError(t, o.check(cmd))
		require.Equal(t, want, o.shutdownDelay, flags)
	}
}
