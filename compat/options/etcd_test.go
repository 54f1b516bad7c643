package options

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
	_ "unsafe" // for go:linkname

	"go.etcd.io/etcd/client/pkg/v3/tlsutil"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/embed"
	_ "go.etcd.io/etcd/server/v3/etcdmain"
	"go.etcd.io/etcd/server/v3/features"
)

// etcdConfig has the first fields of etcdmain.config. The parser of the etcd program is private,
// and a copy of it would prove nothing.
type etcdConfig struct {
	embed.Config
	flags *flag.FlagSet
}

//go:linkname newEtcdConfig go.etcd.io/etcd/server/v3/etcdmain.newConfig
func newEtcdConfig() *etcdConfig

//go:linkname etcdParse go.etcd.io/etcd/server/v3/etcdmain.(*config).parse
func etcdParse(c *etcdConfig, args []string) error

//go:linkname etcdRetention go.etcd.io/etcd/server/v3/embed.parseCompactionRetention
func etcdRetention(mode, retention string) (time.Duration, error)

// readByEtcd does what etcd does before it opens its data.
func readByEtcd(in input) (_ settings, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	for _, e := range in.env {
		k, v, _ := strings.Cut(e, "=")
		if err := os.Setenv(k, v); err != nil {
			return nil, err
		}
		defer func() { _ = os.Unsetenv(k) }()
	}
	// etcd ends the process for these two kinds of errors.
	if err := newEtcdConfig().flags.Parse(in.args); err != nil {
		return nil, err
	}
	if in.file != "" && strings.HasSuffix(in.option, "-urls") && in.value != "" {
		if _, err := types.NewURLs(strings.Split(in.value, ",")); err != nil {
			return nil, err
		}
	}
	c := newEtcdConfig()
	unset := c.InitialCluster
	if err := etcdParse(c, in.args); err != nil {
		return nil, err
	}
	_, _ = c.UpdateDefaultClusterFromName(unset) // the machine may have no default route
	return c.settings()
}

// settings adds the rules that etcd applies while it starts. TestServers checks a sample of them.
func (c *etcdConfig) settings() (settings, error) {
	if _, err := tlsutil.GetCipherSuites(c.CipherSuites); err != nil {
		return nil, err
	}
	retention, err := etcdRetention(c.AutoCompactionMode, cmp.Or(c.AutoCompactionRetention, "0"))
	if err != nil {
		return nil, err
	}
	if c.MaxRequestBytes == 0 || c.MaxLearners < 0 || c.Name == "" {
		return nil, errors.New("the member never serves")
	}
	c.Dir = cmp.Or(c.Dir, c.Name+".etcd")
	c.QuotaBackendBytes = cmp.Or(c.QuotaBackendBytes, 2<<30)
	c.SnapshotCatchUpEntries = cmp.Or(c.SnapshotCatchUpEntries, 5000)
	if time.Duration(c.AuthTokenTTL)*time.Second <= 0 {
		c.AuthTokenTTL = 300
	}
	progress := &c.WatchProgressNotifyInterval
	*progress = max(cmp.Or(max(*progress, 0), 10*time.Minute), 100*time.Millisecond)

	s := settings{}
	c.flags.VisitAll(func(f *flag.Flag) { s[f.Name] = f.Value.String() })
	secure, auth := c.DiscoveryCfg.Secure, c.DiscoveryCfg.Auth
	for name, v := range map[string]any{ // a file does not change the values of these flags
		"listen-peer-urls":                   types.URLs(c.ListenPeerUrls),
		"listen-client-urls":                 types.URLs(c.ListenClientUrls),
		"listen-client-http-urls":            types.URLs(c.ListenClientHttpUrls),
		"listen-metrics-urls":                types.URLs(c.ListenMetricsUrls),
		"initial-advertise-peer-urls":        types.URLs(c.AdvertisePeerUrls),
		"advertise-client-urls":              types.URLs(c.AdvertiseClientUrls),
		"initial-cluster-state":              c.ClusterState,
		"max-concurrent-streams":             c.MaxConcurrentStreams,
		"cors":                               slices.Collect(maps.Keys(c.CORS)),
		"host-whitelist":                     slices.Collect(maps.Keys(c.HostWhitelist)),
		"cipher-suites":                      c.CipherSuites,
		"log-outputs":                        c.LogOutputs,
		"client-cert-allowed-cn":             c.ClientTLSInfo.AllowedCNs,
		"client-cert-allowed-hostname":       c.ClientTLSInfo.AllowedHostnames,
		"peer-cert-allowed-cn":               c.PeerTLSInfo.AllowedCNs,
		"peer-cert-allowed-hostname":         c.PeerTLSInfo.AllowedHostnames,
		"discovery-endpoints":                c.DiscoveryCfg.Endpoints,
		"discovery-cert":                     secure.Cert,
		"discovery-key":                      secure.Key,
		"discovery-cacert":                   secure.Cacert,
		"discovery-insecure-transport":       secure.InsecureTransport,
		"discovery-insecure-skip-tls-verify": secure.InsecureSkipVerify,
		"discovery-user":                     auth.Username,
		"discovery-password":                 auth.Password,
		"auto-compaction-retention":          max(retention, 0),
		// It is the one gate with an effect that has the same default in both.
		"feature-gates": c.ServerFeatureGate.Enabled(features.SetMemberLocalAddr),
	} {
		s[name] = fmt.Sprint(v)
		if list, ok := v.([]string); ok {
			s[name] = strings.Join(list, ",")
		}
	}
	return s, nil
}
