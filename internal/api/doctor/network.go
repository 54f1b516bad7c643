package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// fault is what is wrong with a link. If its two ends disagree, the higher one tells more.
type fault int

const (
	sound fault = iota
	far
	oneWay
	unreachable
	stranger
	proxied
	badCertificate
	otherSecret
	olderRelease
	otherCluster
)

// causeOf is what keeps the connection from working.
func causeOf(p survey.Peer) fault {
	switch p.Fault {
	case wire.LinkCertificate:
		return badCertificate
	case wire.LinkSecret:
		return otherSecret
	case wire.LinkOlderRelease:
		return olderRelease
	case wire.LinkOtherCluster:
		return otherCluster
	}
	return faultOf(p.LastError)
}

// faultOf reads an error that has no code, such as that of a proxy.
func faultOf(text string) fault {
	viaProxy := containsAny(text, "through the proxy")
	// Such an error quotes a web page, whose words must not count.
	foreign := containsAny(text, "no member answers")
	switch {
	case foreign && viaProxy:
		return proxied
	case foreign:
		return stranger
	case strings.HasSuffix(text, "cluster ID mismatch"):
		return otherCluster
	case containsAny(text, "cluster secret"):
		return otherSecret
	case containsAny(text, "x509: ", "tls: ", "certificate"):
		return badCertificate
	case viaProxy:
		return proxied
	}
	return unreachable
}

// RefusesCertificate reports whether a connection between members has failed for a certificate.
func RefusesCertificate(err error) bool { return faultOf(err.Error()) == badCertificate }

// link is the connection between two members, as the end that knows more reports it.
type link struct {
	survey.Peer
	from  string
	fault fault
}

func (l link) has(id string) bool { return l.from == id || l.ID == id }

// badLinks returns at most one link for each two members.
func (j *judge) badLinks() (out []link) {
	var all []link
	for _, r := range j.reports {
		for _, p := range r.Peers {
			l := link{Peer: p, from: r.Member}
			if !p.Active {
				l.fault = causeOf(p)
			} else if p.RoundTrip > cmp.Or(r.Heartbeat, roundTrip) {
				l.fault = far
			}
			all = append(all, l)
		}
	}
	slices.SortFunc(all, func(a, b link) int {
		return cmp.Or(cmp.Compare(b.fault, a.fault),
			// The end that refuses a certificate knows why.
			strings.Count(b.LastError, "x509: ")-strings.Count(a.LastError, "x509: "),
			cmp.Compare(j.plain(a.from), j.plain(b.from)),
			cmp.Compare(j.plain(a.ID), j.plain(b.ID)))
	})
	for i, l := range all {
		back := slices.IndexFunc(all, func(o link) bool { return o.from == l.ID && o.ID == l.from })
		if l.fault == sound || j.down[l.ID] || back >= 0 && back < i {
			continue
		}
		if l.fault == unreachable && back >= 0 && all[back].Active {
			l.fault = oneWay
		}
		out = append(out, l)
	}
	return out
}

// network gives one finding for all links that have the same fault.
func (j *judge) network() {
	for _, r := range j.reports {
		lost := map[string]bool{}
		for _, p := range r.Peers {
			lost[p.ID] = !p.Active
		}
		if !j.majorityWithout(lost) || slices.ContainsFunc(j.reports, func(o *survey.Report) bool {
			return o.IsLeader && lost[o.Member]
		}) {
			j.hindered[r.Member] = true
		}
	}
	var groups [otherCluster + 1][]link
	for _, l := range j.badLinks() {
		groups[l.fault] = append(groups[l.fault], l)
	}
	for _, links := range slices.Backward(groups[:]) {
		links = slices.DeleteFunc(links, func(l link) bool {
			if l.fault == oneWay || l.fault == unreachable || l.fault == stranger {
				return j.listsDiffer || j.hasMoved(l.ID)
			}
			return l.fault == badCertificate && (j.expired[l.from] || j.expired[l.ID])
		})
		if len(links) > 0 {
			j.add(j.aboutLinks(links))
		}
	}
}

// ends returns the member that all links have, and names their other ends. Without such a member,
// it names both ends of each link.
func (j *judge) ends(links []link, name func(string) string) (common, others string) {
	for _, id := range []string{links[0].ID, links[0].from} {
		if !slices.ContainsFunc(links, func(l link) bool { return !l.has(id) }) {
			common = id
		}
	}
	var names []string
	for _, l := range links {
		switch common {
		case l.from:
			names = append(names, name(l.ID))
		case l.ID:
			names = append(names, name(l.from))
		default:
			names = append(names, j.plain(l.from)+" → "+j.plain(l.ID))
		}
	}
	return common, strings.Join(names, ", ")
}

func (j *judge) aboutLinks(links []link) Finding {
	first := links[0]
	member, others := j.ends(links, j.name)
	_, plain := j.ends(links, j.plain)
	reason := cmp.Or(first.LastError, "no connection yet")
	f := Finding{Severe: true, Member: member, What: "is not connected to " + others,
		Values: values{"peer": plain, "error": reason}}
	if member == "" {
		f.What = "members are not connected (" + others + ")"
	}
	switch first.fault {
	case otherCluster:
		f.Code = "other-cluster"
		f.What += ": they belong to different clusters"
		f.Advice = `replace the wrong member: see "cluster ID mismatch" in docs/guide/errors.md`
	case olderRelease:
		f.Code = "several-versions"
		f.What += ": one side runs a release that is too old for the cluster"
		f.Advice = "upgrade the member with the older release, one release at a time. Or stop " +
			"all members, and start them with the new release"
		f.Values["versions"] = reason
	case otherSecret:
		f.Code = "wrong-secret"
		f.What += ": the cluster secrets differ"
		f.Advice = "give all members the same --cluster-secret-file; a member reads a changed " +
			"file without a restart"
	case badCertificate:
		f.Code = "peer-certificate"
		f.What += ": a peer certificate is refused"
		f.Advice = "each --peer-cert-file must be valid, have the address of its member, and " +
			"come from a CA in the --peer-trusted-ca-file of the others. Replace the wrong " +
			"file; that needs no restart"
	case proxied:
		f.Code = "not-connected"
		f.What += ": the requests go through a proxy of the environment"
		f.Advice = "add the addresses of all members to NO_PROXY, or remove HTTP_PROXY and " +
			"HTTPS_PROXY from the environment of the member, and restart it"
	case stranger:
		f.Code = "not-connected"
		f.What += ": something else answers at a peer URL"
		f.Advice = "check which program listens there, and the peer URLs in `cairn member list`"
	case oneWay:
		f.Code = "one-way-network"
		switch member {
		case first.from:
			f.What = "cannot reach " + others + ", which can reach it"
		case first.ID:
			f.What = "cannot be reached by " + others + ", although it reaches them"
		}
		f.What += ": the network works in one direction only"
		f.Advice = "open the peer port in the firewalls on this way. Check that the member at " +
			"its end listens at its peer URL (`cairn member list`)"
	case far:
		longest := slices.MaxFunc(links, func(a, b link) int {
			return cmp.Compare(a.RoundTrip, b.RoundTrip)
		})
		ms := fmt.Sprintf("%.0f", longest.RoundTrip*1000)
		f.Code = "far-member"
		f.Severe, f.Values = false, values{"peer": plain, "milliseconds": ms}
		f.What = fmt.Sprintf("has a round trip time of %s ms to %s", ms, others)
		if member == "" {
			f.What = fmt.Sprintf("round trips take up to %s ms (%s)", ms, others)
		}
		f.Advice = "on all members, set --heartbeat-interval a little above the round trip " +
			"time, and --election-timeout to ten times that"
		return f
	default:
		f.Code = "not-connected"
		f.What += ": the network between them fails"
		f.Advice = "check routes and firewalls in both directions, and the peer URLs in " +
			"`cairn member list`"
	}
	f.What += fmt.Sprintf(" (%s to %s: %s)", j.plain(first.from), j.plain(first.ID), reason)
	if !slices.ContainsFunc(j.reports, func(r *survey.Report) bool { return r.Leader != "" }) {
		f.What += ". There is no leader, so writes fail"
	}
	return f
}
