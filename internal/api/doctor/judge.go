package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"
)

// Finding is one problem, or a condition that will become one.
type Finding struct {
	Code   string `json:"code"`             // stable, for programs
	Severe bool   `json:"severe"`           // the cluster is broken, or one failure away from that
	Where  string `json:"where"`            // a member, or "cluster"
	Member string `json:"member,omitempty"` // ID of the member; empty for the cluster
	What   string `json:"what"`
	Advice string `json:"advice"`
	// Values has the figures in What, for translations.
	Values map[string]string `json:"values,omitempty"`
	// Commands repair the problem, or do its first step. Each can be pasted into a shell.
	Commands []string `json:"commands,omitempty"`
}

// Limits from which on a value is a problem.
const (
	clockLimit  = time.Second
	syncLimit   = 0.1  // seconds for one sync in a hundred: as long as a heartbeat
	syncUneasy  = 0.01 // seconds; etcd recommends less
	roundTrip   = 0.05 // seconds
	quotaLimit  = 0.8  // part of the quota
	diskLimit   = 1 << 30
	applyLimit  = 5000 // entries
	behindLimit = 5000
	certLimit   = 30 * 24 * time.Hour
)

// Judge returns the problems that the visits show, the severe ones first. now is the time of the
// computer that made the visits.
func Judge(visits []Visit, now time.Time) []Finding {
	j := &judge{visits: visits, now: now, names: map[string]string{}}
	for _, v := range visits {
		if v.Report != nil {
			j.reports = append(j.reports, v.Report)
		}
	}
	for _, r := range j.reports {
		for _, m := range r.Members {
			if m.Name != "" {
				j.names[m.ID] = m.Name
			}
		}
	}
	j.disks() // first, because a full disk causes other findings
	j.reachable()
	j.leader()
	j.quorum()
	j.network()
	j.clocks()
	j.versions()
	j.upgrade()
	j.alarms()
	j.archive()
	for _, v := range visits {
		if v.Report != nil {
			j.member(v.Report)
		}
		j.certificate(v)
	}
	sort.SliceStable(j.found, func(a, b int) bool {
		return j.found[a].Severe && !j.found[b].Severe
	})
	return j.found
}

type judge struct {
	visits  []Visit
	reports []*Report
	names   map[string]string // of members, by ID
	now     time.Time
	found   []Finding
}

// values are the figures of a finding.
type values = map[string]string

// add adds a finding about a member, or about the cluster if the finding says nothing else.
func (j *judge) add(f Finding) {
	switch {
	case f.Where != "":
	case f.Member != "":
		f.Where = j.name(f.Member)
	default:
		f.Where = "cluster"
	}
	j.found = append(j.found, f)
}

func (j *judge) name(id string) string {
	if n := j.names[id]; n != "" {
		return fmt.Sprintf("member %s (%s)", n, id)
	}
	return "member " + id
}

// plain is the name of a member for values, without its ID if the member has a name.
func (j *judge) plain(id string) string { return cmp.Or(j.names[id], id) }

// endpoint returns a client URL of a member, to be used in commands.
func (j *judge) endpoint(id string) string {
	for _, r := range j.reports {
		for _, m := range r.Members {
			if m.ID == id && len(m.URLs) > 0 {
				return m.URLs[0]
			}
		}
	}
	return "URL"
}

// certificate finds a certificate that ends soon: the one that the endpoint has shown, or one that
// the member itself knows of.
func (j *judge) certificate(v Visit) {
	ends, where, member := v.CertEnds, v.Endpoint, ""
	if r := v.Report; r != nil && !r.CertEnds.IsZero() &&
		(ends.IsZero() || r.CertEnds.Before(ends)) {
		ends, where, member = r.CertEnds, "", r.Member
	}
	left := ends.Sub(j.now)
	if ends.IsZero() || left >= certLimit {
		return
	}
	j.add(Finding{
		Code:   "certificate-ends",
		Severe: left < 0,
		Where:  where,
		Member: member,
		What:   "its certificate ends on " + ends.Format(time.DateOnly),
		Advice: "renew it; the member reads the new file without a restart",
		Values: values{
			"date": ends.Format(time.DateOnly),
			"days": fmt.Sprint(int(left.Hours() / 24)),
		},
	})
}

func (j *judge) reachable() {
	for _, v := range j.visits {
		if v.Report == nil {
			j.add(Finding{
				Code:   "no-answer",
				Severe: true,
				Where:  v.Endpoint,
				Member: v.Member,
				What:   fmt.Sprintf("does not answer: %v", v.Err),
				Advice: "check whether the process runs, and whether this computer can reach it",
				Values: values{"error": fmt.Sprint(v.Err)},
			})
		}
	}
	clusters := map[string]bool{}
	for _, r := range j.reports {
		clusters[r.Cluster] = true
	}
	if len(clusters) > 1 {
		j.add(Finding{
			Code:   "several-clusters",
			Severe: true,
			What:   fmt.Sprintf("the endpoints belong to %d different clusters", len(clusters)),
			Advice: "check --endpoints",
			Values: values{"count": fmt.Sprint(len(clusters))},
		})
	}
}

func (j *judge) leader() {
	leaders := map[string][]string{}
	for _, r := range j.reports {
		if r.Leader == "" {
			j.add(Finding{
				Code:   "no-leader",
				Severe: true,
				Member: r.Member,
				What:   "has no leader",
				Advice: "check which members it cannot reach; without a majority there is no " +
					"leader. If they are gone for good, see \"Most members are lost\" in " +
					"docs/guide/cluster.md",
			})
			continue
		}
		leaders[r.Leader] = append(leaders[r.Leader], j.name(r.Member))
	}
	if len(leaders) > 1 {
		list := listed(leaders, j.name)
		j.add(Finding{
			Code:   "several-leaders",
			What:   "members report different leaders: " + list,
			Advice: "an election may be running; if this does not end, the network is partitioned",
			Values: values{"leaders": list},
		})
	}
}

// listed names each group and its members.
func listed(groups map[string][]string, name func(string) string) string {
	var parts []string
	for of, who := range groups {
		parts = append(parts, fmt.Sprintf("%s: %s", name(of), strings.Join(who, ", ")))
	}
	slices.Sort(parts)
	return strings.Join(parts, "; ")
}

func (j *judge) quorum() {
	if len(j.reports) == 0 {
		return
	}
	voters := 0
	for _, m := range j.reports[0].Members {
		advice := "start it or remove it"
		if !m.Learner {
			voters++
			advice += ", because it counts for the majority"
		}
		if m.Name == "" {
			j.add(Finding{
				Code:     "not-started",
				Member:   m.ID,
				What:     "was added and has never been started",
				Advice:   advice,
				Commands: []string{"cairn member remove " + m.ID},
			})
		}
	}
	switch voters {
	case 0, 1:
	case 2:
		j.add(Finding{
			Code:   "two-voters",
			What:   "there are two voting members: if one fails, the cluster accepts no writes",
			Advice: "add a third",
		})
	default:
		if voters%2 == 0 {
			j.add(Finding{
				Code: "even-voters",
				What: fmt.Sprintf("there are %d voting members, which tolerate no more failures than %d",
					voters, voters-1),
				Advice: "use an odd number of voting members",
				Values: values{"count": fmt.Sprint(voters), "fewer": fmt.Sprint(voters - 1)},
			})
		}
	}
}

// network compares the connections that each two members report. A connection that works in one
// direction only is hard to find otherwise.
func (j *judge) network() {
	sees := map[[2]string]Peer{}
	for _, r := range j.reports {
		for _, p := range r.Peers {
			sees[[2]string{r.Member, p.ID}] = p
		}
	}
	for _, r := range j.reports {
		for _, p := range r.Peers {
			back, known := sees[[2]string{p.ID, r.Member}]
			v := values{"peer": j.plain(p.ID), "error": p.LastError}
			switch {
			case !p.Active && known && back.Active:
				j.add(Finding{
					Code:   "one-way-network",
					Severe: true,
					Member: r.Member,
					What: fmt.Sprintf("cannot reach %s, which can reach it: the network works in one "+
						"direction only (%s)", j.name(p.ID), p.LastError),
					Advice: "check routes and firewalls between the two",
					Values: v,
				})
			case !p.Active && (!known || r.Member < p.ID):
				j.add(Finding{
					Code:   "not-connected",
					Severe: true,
					Member: r.Member,
					What:   fmt.Sprintf("is not connected to %s (%s)", j.name(p.ID), p.LastError),
					Advice: "check whether it runs, and whether its peer URLs are right",
					Values: v,
				})
			case p.Active && p.RoundTrip > roundTrip:
				v["milliseconds"] = fmt.Sprintf("%.0f", p.RoundTrip*1000)
				j.add(Finding{
					Code:   "far-member",
					Member: r.Member,
					What: fmt.Sprintf("has a round trip time of %s ms to %s", v["milliseconds"],
						j.name(p.ID)),
					Advice: "set --heartbeat-interval to about the round trip time, and " +
						"--election-timeout to ten times that",
					Values: v,
				})
			}
		}
	}
}

func (j *judge) clocks() {
	type clock struct {
		id  string
		lag time.Duration
	}
	var all []clock
	for _, v := range j.visits {
		if v.Report != nil && v.Report.Server != Etcd { // an etcd does not tell its time
			all = append(all, clock{v.Report.Member, v.ClockLag})
			if lag := v.ClockLag.Abs(); lag > clockLimit+v.Took && len(j.reports) == 1 {
				by := lag.Round(time.Millisecond).String()
				j.add(Finding{
					Code:   "clock",
					Member: v.Report.Member,
					What:   "its clock differs from the clock of this computer by " + by,
					Advice: "synchronize it with NTP",
					Values: values{"difference": by},
				})
			}
		}
	}
	for i, a := range all {
		for _, b := range all[i+1:] {
			if d := (a.lag - b.lag).Abs(); d > clockLimit {
				by := d.Round(time.Millisecond).String()
				j.add(Finding{
					Code: "clocks",
					What: fmt.Sprintf("the clocks of %s and %s differ by %s", j.name(a.id),
						j.name(b.id), by),
					Advice: "synchronize them with NTP",
					Values: values{"one": j.plain(a.id), "other": j.plain(b.id), "difference": by},
				})
			}
		}
	}
}

func (j *judge) versions() {
	servers := map[string][]string{}
	for _, r := range j.reports {
		version := r.Program()
		servers[version] = append(servers[version], j.name(r.Member))
	}
	if len(servers) > 1 {
		list := listed(servers, func(version string) string { return version })
		j.add(Finding{
			Code: "several-versions",
			What: "members run different versions: " + list,
			Advice: "upgrade the others; the new features are off until then. " +
				"`cairn migrate cluster` leads from etcd to cairn",
			Values: values{"versions": list},
		})
	}
}

func (j *judge) alarms() {
	seen := map[string]bool{}
	for _, r := range j.reports {
		for _, a := range r.Alarms {
			if seen[a] {
				continue
			}
			seen[a] = true
			f := Finding{
				Code:     "alarm",
				Severe:   true,
				What:     "alarm " + a,
				Advice:   "remove the cause, then run `alarm disarm`",
				Values:   values{"alarm": a},
				Commands: []string{"cairn alarm disarm"},
			}
			_, member, _ := strings.Cut(a, Alarm("", ""))
			switch {
			case strings.HasPrefix(a, "NOSPACE"):
				f.Code = "alarm-nospace"
				f.Advice = "delete keys and compact, run `defrag`, then `alarm disarm`; " +
					"or raise --quota-backend-bytes"
				f.Commands = []string{"cairn defrag --cluster", "cairn alarm disarm"}
			case strings.HasPrefix(a, "CORRUPT"):
				f.Code = "alarm-corrupt"
				f.Advice = "replace the member's data by that of the other members with `member heal`"
				f.Commands = []string{"cairn member heal --endpoints " + j.endpoint(member)}
			}
			j.add(f)
		}
	}
}

func (j *judge) member(r *Report) {
	add := func(f Finding) {
		f.Member = r.Member
		j.add(f)
	}
	if r.Failure != "" {
		add(Finding{
			Code:   "cannot-write",
			Severe: true,
			What:   "cannot write: " + r.Failure,
			Advice: "remove the cause and restart it",
			Values: values{"error": r.Failure},
		})
	}
	sync := values{
		"count":        fmt.Sprint(r.Sync.Count),
		"milliseconds": fmt.Sprintf("%.0f", r.Sync.P99*1000),
		"longest":      fmt.Sprintf("%.0f", r.Sync.Longest*1000),
	}
	switch {
	case r.Sync.P99 > syncLimit:
		add(Finding{
			Code:   "slow-disk",
			Severe: true,
			What: fmt.Sprintf("its disk is slow: of %s syncs in the last minute, 1 %% took more than "+
				"%s ms, and the longest %s ms", sync["count"], sync["milliseconds"], sync["longest"]),
			Advice: "put the log on a separate disk (--wal-dir), or on a faster one",
			Values: sync,
		})
	case r.Sync.P99 > syncUneasy:
		add(Finding{
			Code: "uneasy-disk",
			What: fmt.Sprintf("its disk is not fast: 1 %% of the syncs took more than %s ms",
				sync["milliseconds"]),
			Advice: "a disk for the log should sync in less than 10 ms",
			Values: sync,
		})
	}
	if r.Quota > 0 && float64(r.InUse) > quotaLimit*float64(r.Quota) {
		percent := fmt.Sprint(100 * r.InUse / r.Quota)
		add(Finding{
			Code:   "quota",
			What:   fmt.Sprintf("its database uses %s %% of the quota", percent),
			Advice: "compact (--auto-compaction-retention), or raise --quota-backend-bytes",
			Values: values{
				"percent": percent,
				"used":    fmt.Sprint(r.InUse),
				"quota":   fmt.Sprint(r.Quota),
			},
		})
	}
	if r.Commit > r.Applied+applyLimit {
		add(Finding{
			Code:   "not-applied",
			What:   fmt.Sprintf("has not applied %d committed entries yet", r.Commit-r.Applied),
			Advice: "check whether its processors or its disk are overloaded",
			Values: values{"entries": fmt.Sprint(r.Commit - r.Applied)},
		})
	}
	for _, l := range j.reports {
		if l.IsLeader && l.Applied > r.Applied+behindLimit {
			add(Finding{
				Code:   "behind",
				What:   fmt.Sprintf("is %d entries behind the leader", l.Applied-r.Applied),
				Advice: "it may be catching up; if the number grows, it is too slow",
				Values: values{"entries": fmt.Sprint(l.Applied - r.Applied)},
			})
		}
	}
	for _, risk := range r.PeerRisks {
		add(Finding{
			Code: "open-peer-port",
			What: risk,
			Advice: "give all members the same --cluster-secret-file (`cairn secret new`); " +
				"docs/guide/tls.md describes other solutions",
			Values:   values{"risk": risk},
			Commands: []string{"cairn secret new"},
		})
	}
	if r.Learner {
		add(Finding{
			Code:     "learner",
			What:     "is a learner: it has no vote",
			Advice:   "promote it with `member promote` when it has caught up",
			Commands: []string{"cairn member promote " + r.Member},
		})
	}
}
