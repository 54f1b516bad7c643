package survey

import (
	"slices"
	"strings"
	"sync"
)

// maxFollowed bounds the endpoints that a survey adds to the first ones.
const maxFollowed = 256

// Survey visits the endpoints, and then those that next finds in the visits, until it finds no
// more. An outdated member may know only a part of its cluster. next may be nil.
func Survey(endpoints []string, next func([]Visit) []string, visit func(string) Visit) []Visit {
	var all []Visit
	for limit := len(endpoints) + maxFollowed; len(endpoints) > 0; {
		round := make([]Visit, len(endpoints))
		var visiting sync.WaitGroup
		for i, endpoint := range endpoints {
			visiting.Go(func() { round[i] = visit(endpoint) })
		}
		visiting.Wait()
		all = append(all, round...)
		if next == nil {
			break
		}
		endpoints = next(all)
		endpoints = endpoints[:min(len(endpoints), limit-len(all))]
	}
	return all
}

// NextClientURLs returns one endpoint for each member that a report names, and that was not asked.
func NextClientURLs(visits []Visit) []string {
	var urls []string
	for _, m := range unheard(visits) {
		urls = append(urls, m.URLs[:min(len(m.URLs), 1)]...)
	}
	return unvisited(visits, urls)
}

// NextPeerURLs is NextClientURLs for the peer ports. It also follows processes without data.
func NextPeerURLs(visits []Visit) []string {
	var urls []string
	for _, m := range unheard(visits) {
		urls = append(urls, m.PeerURLs...)
	}
	for _, v := range visits {
		urls = append(urls, v.Knows...)
	}
	return unvisited(visits, urls)
}

// reportsOf returns one report for each member that has answered.
func reportsOf(visits []Visit) (all []*Report) {
	for _, v := range visits {
		if r := v.Report; r != nil && !slices.ContainsFunc(all, func(o *Report) bool {
			return o.Member == r.Member && o.Cluster == r.Cluster
		}) {
			all = append(all, r)
		}
	}
	return all
}

// unheard returns the members without a report, once for each list that has them.
func unheard(visits []Visit) (members []Member) {
	reports := reportsOf(visits)
	for _, r := range reports {
		members = append(members, r.Members...)
	}
	return slices.DeleteFunc(members, func(m Member) bool {
		return slices.ContainsFunc(reports, func(r *Report) bool { return r.Member == m.ID })
	})
}

func unvisited(visits []Visit, urls []string) []string {
	tried := map[string]bool{}
	for _, v := range visits {
		tried[Address(v.Endpoint)] = true
	}
	return slices.DeleteFunc(urls, func(url string) bool {
		again := tried[Address(url)]
		tried[Address(url)] = true
		return again
	})
}

// Address returns an endpoint without its scheme.
func Address(endpoint string) string {
	if _, rest, ok := strings.Cut(endpoint, "://"); ok {
		return rest
	}
	return endpoint
}

func (r *Report) lists(id string) bool {
	return slices.ContainsFunc(r.Members, func(m Member) bool { return m.ID == id })
}

// NewestAlarms returns those of the newest reports. A member that is behind may have ended ones.
func NewestAlarms(reports []*Report) (alarms []string) {
	for _, r := range reports {
		if !slices.ContainsFunc(reports, func(o *Report) bool { return o.Applied > r.Applied }) {
			alarms = append(alarms, r.Alarms...)
		}
	}
	slices.Sort(alarms)
	return slices.Compact(alarms)
}
