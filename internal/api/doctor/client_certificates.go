package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// maxListed bounds the findings of one code that are about clients or their programs.
	maxListed = 10
	// maxHosts bounds the machines that one finding names.
	maxHosts = 5
	// A certificate with a shorter life than shortLived comes from a program that renews it.
	shortLived = 4 * 24 * time.Hour
)

// ClientCertificate is the certificate that a client has last shown to a member.
type ClientCertificate struct {
	Name   string    `json:"name"`
	Host   string    `json:"host"`
	Begins time.Time `json:"begins"`
	Ends   time.Time `json:"ends"`
	Shown  time.Time `json:"shown"` // the time of the handshake
}

func (c ClientCertificate) endsSoon(now time.Time) bool {
	life := c.Ends.Sub(c.Begins)
	if life < shortLived {
		// A connection outlasts many such certificates. Only the handshake can show a late renewal.
		return c.Ends.Sub(c.Shown) < life/5 && now.Sub(c.Ends) < life
	}
	if life < 2*certLimit { // a renewal must end the finding also for one that lasts a month
		return c.Ends.Sub(now) < certLimit/2
	}
	return c.Ends.Sub(now) < certLimit
}

// ClientCertificates returns the findings about the certificates that all members have seen, the
// most urgent one first. None is severe: the cluster itself works.
func ClientCertificates(seen []ClientCertificate, now time.Time) (found []Finding) {
	// A client may have shown its renewed certificate to only one member.
	latest := map[[2]string]ClientCertificate{}
	for _, c := range seen {
		if client := [2]string{c.Name, c.Host}; !c.Shown.Before(latest[client].Shown) {
			latest[client] = c
		}
	}
	ending := slices.SortedFunc(maps.Values(latest), func(a, b ClientCertificate) int {
		return cmp.Or(a.Ends.Compare(b.Ends), cmp.Compare(a.Name, b.Name),
			cmp.Compare(a.Host, b.Host))
	})
	ending = slices.DeleteFunc(ending, func(c ClientCertificate) bool { return !c.endsSoon(now) })

	for len(ending) > 0 {
		c := ending[0]
		var hosts []string
		for len(ending) > 0 && ending[0].Name == c.Name && ending[0].Ends.Equal(c.Ends) {
			hosts, ending = append(hosts, ending[0].Host), ending[1:]
		}
		found = append(found, clientCertificateEnds(c, hosts, now))
	}
	if more := len(found) - maxListed; more > 0 {
		found = append(found[:maxListed], Finding{
			Code:   "client-certificates-more",
			Where:  "clients",
			What:   fmt.Sprintf("more certificates end soon: %d", more),
			Advice: "renew those above, and run the doctor again",
			Values: values{"count": strconv.Itoa(more)},
		})
	}
	return found
}

func clientCertificateEnds(c ClientCertificate, hosts []string, now time.Time) Finding {
	list := strings.Join(hosts[:min(len(hosts), maxHosts)], ", ")
	if more := len(hosts) - maxHosts; more > 0 {
		list += fmt.Sprintf(" (+%d)", more)
	}
	v := values{"hosts": list, "date": c.Ends.UTC().Format(time.DateOnly)}
	ends := "ends"
	if c.Ends.Before(now) {
		ends, v["expired"] = "has expired", "true"
	}
	return Finding{
		Code:  "client-certificate-ends",
		Where: "client " + strconv.Quote(c.Name),
		What:  fmt.Sprintf("its certificate %s on %s, and was used from %s", ends, v["date"], list),
		Advice: "renew it (`cairn cluster renew DIR`, or with your own CA), and replace the files " +
			"there. This note ends with the next connection from there that has the new one",
		Values: v,
	}
}
