package bootstrap

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// foundAfter is how long a joiner listens before it founds a cluster. Each member or spare that
// knows a cluster at its address calls it in this time.
const foundAfter = 3 * time.Second

// Joiner decides for a member with --autopilot that has no data
// (docs/decisions/membership.md#autopilot). It has no clock, disk or network: the server and the
// simulator drive it.
type Joiner struct {
	// Me has an ID that this process has drawn. It is never stored, so no copy of a disk has it.
	Me cluster.JoinRequest
	// Listed has the peer URLs of --initial-cluster by name, and Join those of --join.
	Listed   map[string][]string
	Join     []string
	Token    string
	Existing bool
	Permit   Permit
	// Memory must be durable before the next request.
	Memory   Memory
	Sabotage Sabotage

	// witnesses has the names of the joiners that have seen a cluster, by URL. Silence does not end
	// that, or the restart of a spare would allow a founding.
	witnesses map[string]string
	offer     *cluster.Offer
}

// Memory is what a joiner keeps over a restart.
type Memory struct {
	// Cluster is the last one that it has seen at work. URLs are those of its members.
	Cluster cluster.ID `json:"cluster"`
	URLs    []string   `json:"urls"`
	Claim   int        `json:"claim,omitempty"`
}

// Sabotage breaks the rules on purpose, for the simulator.
type Sabotage struct {
	TakeOldID      bool // rule 1
	FoundInSilence bool // rule 2
}

// Sighting is the result of a question at a peer URL.
type Sighting struct {
	URL string
	Err error
	cluster.Presence
}

// Decision is the next step of a joiner. One field is set.
type Decision struct {
	// Start is the cluster for which it creates its log.
	Start *Cluster
	// Restored lets it start with the data of its offer.
	Restored bool
	// Ask is the URL that gets the Request.
	Ask string
	// Wait is the reason why it can do nothing.
	Wait string
}

// NewJoiner checks the options. me lacks the fields that follow from them.
func NewJoiner(ctx context.Context, o Options, me cluster.JoinRequest, join []string) (
	*Joiner, error,
) {
	listed, err := parseMembers(o.InitialCluster)
	if err == nil && me.Size > 1 && len(listed)+len(join) == 0 {
		return nil, errors.New("--cluster-size needs --join or --initial-cluster")
	}
	if err == nil && (listed[o.Name] != nil || len(listed)+len(join) == 0) {
		listed, err = o.listedMembers(ctx)
	}
	if err != nil {
		return nil, err
	}
	if me.Size == 0 {
		me.SizeFrom = slices.Sorted(slices.Values(o.ListedURLs()))
	}
	me.Name, me.PeerURLs, me.Size = o.Name, listed[o.Name], cmp.Or(me.Size, len(listed))
	if me.Listed = me.PeerURLs != nil; !me.Listed {
		me.PeerURLs = slices.Sorted(slices.Values(serverurl.Strings(o.PeerURLs)))
	}
	if me.Size == 0 {
		return nil, errors.New("--join needs --cluster-size or --initial-cluster")
	}
	return &Joiner{Me: me, Listed: listed, Join: join, Token: o.Token, Existing: o.Existing}, nil
}

// Outgrown reports whether the listed members could found a second cluster while the other voters
// still have half of the votes.
func (o *Options) Outgrown(members []cluster.Member) bool {
	listed, err := o.initialMembers()
	inList := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool {
		return !cluster.ShareURL(m.PeerURLs, listed[m.Name])
	})
	voters := len(cluster.Voters(members))
	return err == nil && !o.Existing && voters > 1 && len(cluster.Voters(inList)) <= voters/2
}

// Founds reports whether the options let the member take part in a founding.
func (o *Options) Founds() bool {
	_, err := o.initialMembers()
	return err == nil && !o.Existing
}

// ListedURLs returns all peer URLs of --initial-cluster.
func (o *Options) ListedURLs() (all []string) {
	listed, _ := parseMembers(o.InitialCluster) // a member with data starts with any list
	for _, urls := range listed {
		all = append(all, urls...)
	}
	return all
}

// Checksum stands for a token or a list in a cluster.Presence.
func Checksum(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

// CharterToken returns what a member with these options adds to the cluster.Charter.
func (o *Options) CharterToken() string {
	if o.Token == defaultToken {
		return ""
	}
	return Checksum(o.Token)
}

func (j *Joiner) names() []string { return slices.Sorted(maps.Keys(j.Listed)) }

// Presence returns what the joiner answers at its peer URLs.
func (j *Joiner) Presence() cluster.Presence {
	p := cluster.Presence{ID: j.Me.ID, Name: j.Me.Name, Token: Checksum(j.Token),
		Seen: j.Memory.Cluster, Knows: slices.Clone(j.Memory.URLs)}
	if j.Founding().Refusal() == "" {
		var list []string
		for _, name := range j.names() {
			list = append(list, formatMember(name, j.Listed[name]))
		}
		if j.offer != nil { // its cluster follows from the list and the token of the restore
			list = []string{j.offer.Cluster.String(), j.offer.Data.String()}
			if len(j.offer.Members) == 1 { // each joiner would be a cluster of its own
				list = append(list, j.Me.Name)
			}
		}
		p.List = Checksum(strings.Join(list, ","))
	}
	return p
}

// URLs returns where to ask. callers are the URLs of members that have called this address lately.
func (j *Joiner) URLs(callers []string) []string {
	all := slices.Concat(j.Me.PeerURLs, j.Join, j.Memory.URLs, callers,
		slices.Collect(maps.Keys(j.witnesses)))
	for _, urls := range j.Listed {
		all = append(all, urls...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Request returns what the joiner sends to Decision.Ask.
func (j *Joiner) Request() cluster.JoinRequest {
	q := j.Me
	q.Cluster, q.Claim = j.Memory.Cluster, j.Memory.Claim
	return q
}

// Decide takes a sighting for each of the URLs, and updates the Memory. age is how long the joiner
// had listened when it began to ask.
func (j *Joiner) Decide(all []Sighting, age time.Duration) Decision {
	j.hear(all)
	members := slices.DeleteFunc(slices.Clone(all), func(s Sighting) bool {
		return s.Err != nil || len(s.Members) == 0 || !j.belongsTo(s.Cluster, all)
	})
	if len(members) == 0 {
		return j.found(all, age)
	}
	caller := members[0]
	members = j.withoutCopies(members)
	if len(members) == 0 {
		return Decision{Wait: j.refusalOfCopy(caller)}
	}
	newest := slices.MaxFunc(members, func(a, b Sighting) int {
		return cmp.Or(cmp.Compare(a.Holds.Index, b.Holds.Index), cmp.Compare(a.ID, b.ID))
	})
	leader := slices.MaxFunc(members, func(a, b Sighting) int {
		return cmp.Compare(a.LeadTerm, b.LeadTerm)
	})
	founding := cluster.ClusterID(newest.Members) == newest.Cluster
	for _, s := range members {
		if s.Cluster != newest.Cluster || s.Holds.Conflicts(newest.Holds) {
			return Decision{Wait: fmt.Sprintf("%s and %s belong to different clusters or "+
				"histories: stop the wrong one, or correct --initial-cluster",
				min(s.URL, newest.URL), max(s.URL, newest.URL))}
		}
		founding = founding && s.Founding
	}
	c := &Cluster{ID: newest.Cluster, Members: newest.Members, Joining: !founding}
	for _, m := range c.Members {
		if m.ID == j.Me.ID || sameTexts(m.PeerURLs, j.Me.PeerURLs) {
			c.Me = m
		}
	}
	switch {
	case j.offer != nil && j.placeIsFree(c, members):
		return j.takePlace(all, leader.LeadTerm != 0)
	case j.offer != nil && founding:
		return Decision{Wait: "it has restored data, and the others have begun an empty cluster"}
	case c.Me.ID == j.Me.ID, c.Me.ID != 0 && sabotage.On(j.Sabotage.TakeOldID):
		return Decision{Start: c}
	case j.announced(c, all, leader.LeadTerm != 0):
		return Decision{Start: c}
	case founding:
		return j.resumeFounding(c, all, age)
	}
	j.remember(c)
	return Decision{Ask: leader.URL}
}

// belongsTo reports whether a cluster is that of the joiner. "member add" prints no token, and
// etcd forgets it. So the charter, or one member with the token, speaks for the cluster. A joiner
// that was set up without a token belongs to the cluster that has its address, or has had it.
func (j *Joiner) belongsTo(id cluster.ID, all []Sighting) bool {
	added := j.Existing && j.Token == defaultToken
	hasAddress := func(m cluster.Member) bool { return sameTexts(m.PeerURLs, j.Me.PeerURLs) }
	return id != 0 && slices.ContainsFunc(all, func(s Sighting) bool {
		return s.Err == nil && s.Cluster == id && (s.Token == Checksum(j.Token) ||
			s.ClusterToken == Checksum(j.Token) ||
			added && (id == j.Memory.Cluster || slices.ContainsFunc(s.Members, hasAddress)))
	})
}

// announced reports whether "member add" has made an ID for this process, and nobody has used it.
// A follower may be behind. So without a leader, all other members must say that.
func (j *Joiner) announced(c *Cluster, all []Sighting, led bool) bool {
	used := slices.ContainsFunc(all, func(s Sighting) bool {
		return s.Err == nil && (slices.Contains(s.Met, c.Me.ID) ||
			slices.Contains(j.Me.PeerURLs, s.URL) && s.ID != j.Me.ID)
	})
	silent := slices.ContainsFunc(c.Members, func(m cluster.Member) bool {
		return m.Name != "" && !slices.ContainsFunc(all, func(s Sighting) bool {
			return s.Err == nil && s.ID == m.ID
		})
	})
	return c.Me.ID != 0 && c.Me.Name == "" && !used && (led || !silent)
}

func (j *Joiner) remember(c *Cluster) {
	if j.Memory.Cluster != c.ID {
		j.Memory = Memory{Cluster: c.ID}
	}
	j.Memory.URLs = nil
	for _, m := range c.Members {
		j.Memory.URLs = append(j.Memory.URLs, m.PeerURLs...)
	}
}

// found lets the first of the listed members begin a cluster with the IDs of all.
func (j *Joiner) found(all []Sighting, age time.Duration) Decision {
	if why := j.obstacle(all, age, 0); why != "" {
		return Decision{Wait: why}
	}
	if j.offer != nil {
		return Decision{Restored: true}
	}
	names := j.names()
	if names[0] != j.Me.Name {
		return Decision{Wait: "all members are empty, and " + names[0] + " bootstraps the cluster"}
	}
	c := &Cluster{}
	for _, name := range names {
		urls := j.Listed[name]
		m := cluster.Member{ID: sightingAt(all, urls[0]).ID, Name: name, PeerURLs: urls}
		c.Members = append(c.Members, m)
	}
	c.Members[0].ID = j.Me.ID
	c.Me, c.ID = c.Members[0], cluster.ClusterID(c.Members)
	return Decision{Start: c}
}

// resumeFounding is for a joiner that has restarted after the founder took its ID. It may have that
// ID again if all members answer, and none has seen an election: then the ID has promised nothing.
func (j *Joiner) resumeFounding(c *Cluster, all []Sighting, age time.Duration) Decision {
	unlisted := slices.ContainsFunc(c.Members, func(m cluster.Member) bool {
		return !sameTexts(m.PeerURLs, j.Listed[m.Name])
	})
	if unlisted || c.Me.ID == 0 || sightingAt(all, j.Me.PeerURLs[0]).ID != j.Me.ID {
		return Decision{Wait: "the cluster has not elected its first leader"}
	}
	if why := j.obstacle(all, age, c.ID); why != "" {
		return Decision{Wait: why}
	}
	return Decision{Start: c}
}

// hear notes who else has seen a cluster. After FoundAnew, the joiner forgets all of that.
func (j *Joiner) hear(all []Sighting) {
	if j.Permit.Order == FoundAnew {
		j.Memory, j.witnesses = Memory{}, nil
		return
	}
	if j.witnesses == nil {
		j.witnesses = map[string]string{}
	}
	for _, s := range all {
		switch {
		case s.Err != nil:
		case s.Seen != 0 && s.ID != j.Me.ID:
			j.witnesses[s.URL] = s.Name
		default:
			delete(j.witnesses, s.URL)
		}
	}
}

// Founding returns what the joiner knows for and against a founding.
func (j *Joiner) Founding() Founding {
	f := Founding{Permit: j.Permit, Listed: j.Me.Listed, Existing: j.Existing,
		Seen: j.Memory.Cluster}
	if j.offer != nil && j.offer.Archive {
		f.Archive = "" // it continues that cluster
	}
	if urls := slices.Sorted(maps.Keys(j.witnesses)); len(urls) > 0 {
		f.Witness = j.witnesses[urls[0]] + " at " + urls[0]
	}
	return f
}

// obstacle returns "" if all URLs answer, and nobody has more than the first entries of begun.
func (j *Joiner) obstacle(all []Sighting, age time.Duration, begun cluster.ID) string {
	me := j.Presence()
	var silent string
	for _, s := range all {
		own := slices.Contains(j.Me.PeerURLs, s.URL)
		switch {
		case s.Err != nil && (own || sabotage.On(j.Sabotage.FoundInSilence)):
			// Behind a NAT, a process may not reach itself.
		case s.Err != nil:
			silent = cmp.Or(silent, fmt.Sprintf("it cannot ask %s (%v)", s.URL, s.Err))
		case s.Token != me.Token:
			return s.URL + " has another --initial-cluster-token"
		case own && s.ID != me.ID:
			return "another process answers at its own peer URL " + s.URL
		case s.List != "" && me.List != "" && s.List != me.List:
			return s.Name + " has another --initial-cluster, or has restored another backup or none"
		case s.Cluster != 0 && (s.Cluster != begun || !s.Founding):
			return s.URL + " belongs to a cluster, and waits for its data"
		}
	}
	if why := j.Founding().Refusal(); why != "" {
		return cmp.Or(silent, "no member has data") + ", and " + j.Me.Name +
			" bootstraps no cluster, because " + why
	}
	if silent != "" {
		return silent + ", and only bootstraps a cluster when all members answer"
	}
	for _, name := range j.names() {
		switch s := sightingAt(all, j.Listed[name][0]); {
		case s.Err != nil || s.Cluster != 0:
		case s.Name != name:
			return fmt.Sprintf("%s has the name %s, and --initial-cluster says %s",
				s.URL, s.Name, name)
		case s.List == "":
			return name + " refuses to bootstrap a cluster: see its log"
		}
	}
	if age < foundAfter {
		return "it listens for a cluster that knows its address"
	}
	return ""
}

func sightingAt(all []Sighting, url string) Sighting {
	return all[slices.IndexFunc(all, func(s Sighting) bool { return s.URL == url })]
}
