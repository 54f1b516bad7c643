// Package serverurl reads the URLs of servers: those that a member listens on, and those under
// which clients and other members reach it. All parts of cairn reject a URL with the same texts.
//
// It must never know who calls it, and never resolve or dial anything.
package serverurl

import (
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Parse reads a list of URLs that are separated by commas. It removes duplicates.
func Parse(s string) ([]url.URL, error) { return parse(s, true) }

// ParseAdvertised is Parse for URLs that a member only passes on to clients. Like etcd, it does not
// check ports and names of sockets.
func ParseAdvertised(s string) ([]url.URL, error) { return parse(s, false) }

// hostAndPort matches an address without a scheme.
var hostAndPort = regexp.MustCompile(`^([\w.-]*|\[[^\]]+\]):\d+$`)

// adviseScheme keeps the text of an error, which is etcd's, and adds the next step.
func adviseScheme(err error, text string) error {
	if address := strings.TrimSpace(text); hostAndPort.MatchString(address) {
		return fmt.Errorf("%w: write http://%s", err, address)
	}
	return err
}

func parse(s string, strict bool) ([]url.URL, error) {
	var out []url.URL
	for _, part := range strings.Split(s, ",") {
		u, err := url.Parse(strings.TrimSpace(part))
		if err != nil {
			return nil, adviseScheme(err, part)
		}
		switch u.Scheme {
		case "http", "https":
			if u.Path != "" {
				return nil, fmt.Errorf("URL must not contain a path: %s", part)
			}
			if _, port, err := net.SplitHostPort(u.Host); err != nil || strict && port == "" {
				return nil, fmt.Errorf("URL address does not have the form \"host:port\": %s", part)
			} else if _, err := strconv.ParseUint(port, 10, 16); strict && err != nil {
				return nil, fmt.Errorf("URL port must be at most 65535: %s", part)
			}
		case "unix", "unixs":
			if strict && u.Host+u.Path == "" {
				return nil, fmt.Errorf("URL has no socket name: %s", part)
			}
		default:
			err := fmt.Errorf("URL scheme must be http, https, unix, or unixs: %s", part)
			return nil, adviseScheme(err, part)
		}
		if !slices.ContainsFunc(out, func(o url.URL) bool { return o.String() == u.String() }) {
			out = append(out, *u)
		}
	}
	return out, nil
}

// Strings returns the URLs as texts.
func Strings(us []url.URL) (out []string) {
	for _, u := range us {
		out = append(out, u.String())
	}
	return out
}

// IsSecure reports whether a URL uses TLS.
func IsSecure(u url.URL) bool { return u.Scheme == "https" || u.Scheme == "unixs" }

// IsTCP reports whether a URL has a host and a port. Other URLs name a socket in the file system.
func IsTCP(u url.URL) bool { return u.Scheme == "http" || u.Scheme == "https" }
