package flags

import (
	"cmp"
	"errors"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/config"
)

// The defaults of etcd. It treats them as not set, even if somebody has written them.
const (
	defaultClientURL = "http://localhost:2379"
	defaultPeerURL   = "http://localhost:2380"
	defaultCluster   = "default=" + defaultPeerURL
)

// combine applies the rules of the etcd program for options that depend on each other, or on their
// source. config.Config has no such rules: there, a member advertises the URLs that it listens on.
func (p *parser) combine(fromFile bool) error {
	c, defaults := &p.result.Config, config.Default()
	if err := defaults.ParseFeatures(p.option("feature-gates").get()); err != nil {
		return err
	}
	c.FixedElectionTimeout = p.given["election-timeout"]
	if fromFile {
		c.SelfSignedCertValidity = cmp.Or(c.SelfSignedCertValidity, defaults.SelfSignedCertValidity)
	}
	discovers := c.Discovery.SRV+c.Discovery.URL != "" || len(c.Discovery.Endpoints) > 0
	named := c.Name != defaults.Name && c.Name != ""
	if c.InitialCluster == defaultCluster && (discovers && fromFile || !discovers && named) {
		c.InitialCluster = ""
	}
	if c.Proxy.Mode != config.ProxyOff {
		return nil
	}
	if !p.given["advertise-client-urls"] && (len(c.AdvertiseClientURLs) > 0 ||
		p.given["listen-client-urls"]) {
		c.SetAdvertisesDefault()
	}
	if p.given["listen-client-urls"] {
		if !p.given["advertise-client-urls"] && !fromFile {
			return errors.New(
				"--advertise-client-urls is required when --listen-client-urls is set explicitly")
		}
		if len(c.AdvertiseClientURLs) == 0 {
			c.AdvertiseClientURLs = defaults.ListenClientURLs
			p.note(slog.LevelWarn, "advertise-client-urls is not set: clients may get a wrong URL")
			// A written URL stays: clients reach the published port of a container at localhost.
			p.advertiseDefaultHost(c.AdvertiseClientURLs, c.ListenClientURLs, defaultClientURL)
		}
	}
	// The list of the first members must still have the URL of this one.
	listed := strings.Contains(c.InitialCluster, "//localhost:2380") ||
		strings.Contains(c.InitialCluster, "//127.0.0.1:2380")
	if !listed && (named || discovers || c.InitialCluster != "") {
		p.advertiseDefaultHost(c.InitialAdvertisePeerURLs, c.ListenPeerURLs, defaultPeerURL)
	}
	return nil
}

// advertiseDefaultHost replaces the default URL if the member listens on all addresses.
func (p *parser) advertiseDefaultHost(advertised, listen []url.URL, unset string) {
	first := slices.MinFunc(listen, byText)
	if joinedURLs(advertised) != unset || first.Hostname() != "0.0.0.0" {
		return
	}
	ip, err := defaultHost()
	if err != nil {
		p.note(slog.LevelWarn, "cannot find the address of this machine: set the advertised URLs, "+
			"or add AF_NETLINK to RestrictAddressFamilies of the systemd unit", "error", err.Error())
	}
	if ip != nil {
		advertised[0].Host = net.JoinHostPort(ip.String(), first.Port())
		p.note(slog.LevelInfo, "detected default host for advertise", "host", ip.String())
	}
}

func byText(a, b url.URL) int { return strings.Compare(a.String(), b.String()) }
