package doctor

import (
	"net/url"
	"strings"

	"github.com/cairn-kv/cairn/internal/api/access/address"
)

// loopbackURLs finds members that tell clients on other machines to connect to themselves.
func (j *judge) loopbackURLs() {
	misled, remote := "", false
	for _, r := range j.reports {
		misled = max(misled, r.MisledHost) // any one, whatever the order of the reports
	}
	for _, v := range j.visits {
		remote = remote || (v.Report != nil && !v.ByPeer() && isRemote(v.Endpoint))
	}
	if misled == "" && !remote {
		return
	}

	for _, m := range j.members {
		if !address.OnlyLoopback(m.URLs) {
			continue
		}
		if r := j.report(m.ID); len(j.members) == 1 && r != nil && r.DefaultURLs {
			continue // it gives each caller the address that the caller has used
		}
		urls := strings.Join(m.URLs, ", ")
		what := "advertises " + urls + ", which clients on other machines cannot reach"
		if misled != "" {
			what += ". " + misled + " has asked for it"
		}
		j.add(Finding{
			Code:   "loopback-url",
			Member: m.ID,
			What:   what,
			Advice: "set --advertise-client-urls to an address that the clients reach, and " +
				"restart the member. Then restart the clients that sync their endpoints, such " +
				"as go-zero",
			Values: values{"urls": urls, "host": misled},
		})
	}
}

// isRemote reports whether an endpoint is an address that other machines can use.
func isRemote(endpoint string) bool {
	if strings.HasPrefix(endpoint, "unix:") || strings.HasPrefix(endpoint, "unixs:") {
		return false
	}
	if !strings.Contains(endpoint, "://") {
		endpoint = "//" + endpoint
	}
	u, err := url.Parse(endpoint)
	return err == nil && u.Hostname() != "" && !address.IsLoopback(u.Hostname())
}
