package server

import (
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// tlsSources has the TLS files of a process. They are read again when they change.
type tlsSources struct {
	clients *tlsfiles.Source // nil if no client URL uses TLS
	peers   *tlsfiles.Source
}

// openTLS reads the files that the URLs need. A proxy also uses the files for clients when it
// connects to members.
func openTLS(c *config.Config, log *slog.Logger, proxy bool) (s tlsSources, err error) {
	serving := secure(slices.Concat(c.ListenClientURLs, c.ListenClientHTTPURLs,
		c.ListenMetricsURLs))
	if len(serving) > 0 || proxy && dials(&c.ClientTLS) {
		if s.clients, err = openSource(c, &c.ClientTLS, serving, "client", log); err != nil {
			return s, fmt.Errorf("TLS for clients: %w", err)
		}
	}
	if s.peers, err = openSource(c, &c.PeerTLS, secure(c.ListenPeerURLs), "peer", log); err != nil {
		return s, fmt.Errorf("TLS for members: %w", err)
	}
	return s, nil
}

func secure(us []url.URL) []url.URL {
	return slices.DeleteFunc(slices.Clone(us), func(u url.URL) bool {
		return !serverurl.IsSecure(u)
	})
}

// dials reports whether there are files for connections to other servers.
func dials(t *config.TLSConfig) bool {
	return t.CertFile != "" || t.ClientCertFile != "" || t.TrustedCAFile != ""
}

// openSource opens the TLS files of one side. If the member makes its own certificate, that is
// valid for the hosts of the URLs, and is stored in the directory with the given name.
func openSource(c *config.Config, t *config.TLSConfig, urls []url.URL, name string,
	log *slog.Logger) (
	*tlsfiles.Source, error) {
	o := tlsfiles.Options{
		Files:      tlsfiles.Files{Cert: t.CertFile, Key: t.KeyFile, CA: t.TrustedCAFile},
		ClientCert: t.ClientCertFile, ClientKey: t.ClientKeyFile, CRL: t.CRLFile,
		RequireClient: t.ClientCertAuth,
		AllowedCNs:    t.AllowedCNs, AllowedHostnames: t.AllowedHostnames, Logger: log,
	}
	// Validate has checked these values.
	o.MinVersion, _ = tlsfiles.Version(c.TLSMinVersion)
	o.MaxVersion, _ = tlsfiles.Version(c.TLSMaxVersion)
	o.CipherSuites, _ = tlsfiles.CipherSuites(c.CipherSuites)
	if t == &c.PeerTLS {
		o.CheckAddress = !t.SkipClientSANVerification
		o.SkipVerify = config.SelfSigns(t)
		if t.TrustedCAFile == "" {
			o.ServerName = c.Discovery.SRV // "" if it is not used (v2-http.md D-48)
		}
	}
	if config.SelfSigns(t) && len(urls) > 0 {
		dir := c.Dir().Certificates(name)
		if err := datadir.MakeDir(vfs.OS(), dir); err != nil {
			return nil, err
		}
		var hosts []string
		for _, u := range urls {
			hosts = append(hosts, u.Host)
		}
		made, err := tlsfiles.SelfSigned(dir, hosts, c.SelfSignedCertValidity, time.Now())
		if err != nil {
			return nil, err
		}
		o.Cert, o.Key = made.Cert, made.Key
		log.Info("using a self-signed certificate", "cert", made.Cert, "hosts", hosts)
	}
	s, err := tlsfiles.Open(o)
	if err == nil || t != &c.PeerTLS || len(urls) > 0 {
		return s, err
	}
	// etcd does not look at these options if no peer URL has TLS. The process may still dial one.
	o.DialError = err
	if o.CRL = ""; o.Cert == "" {
		o.ClientCert, o.ClientKey, o.AllowedCNs, o.AllowedHostnames = "", "", nil, nil
	}
	s, still := tlsfiles.Open(o)
	if still == nil {
		log.Warn("invalid TLS options: connections to members with TLS will fail",
			"error", err.Error())
	}
	return s, still
}
