package inspect

import (
	"cmp"
	"context"
	"sync"
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// reportQuestion asks a member for its report.
var reportQuestion = question[struct{}, memberReport]{
	name: "report",
	answer: func(s *Server, _ context.Context, _ *struct{}) (*memberReport, error) {
		return &memberReport{s.cfg.Report(), s.past.tell(), s.cfg.Certificates.list()}, nil
	},
}

type memberReport struct {
	*survey.Report
	Past history `json:"past"`
	// ClientCertificates name users, so they are not in the Report, which all may read.
	ClientCertificates []doctor.ClientCertificate `json:"clientCertificates,omitempty"`
}

// keepReport is how long callers share a report of the cluster.
const keepReport = time.Second

// latest is the latest report of the cluster.
type latest struct {
	mu     sync.Mutex // held while the report is made: other callers wait for it
	made   time.Time
	report *sharedReport
}

// sharedReport is what all members say, before it is cut down to what a caller may see.
type sharedReport struct {
	*inspectpb.ClusterReport
	found        []doctor.Finding
	certificates []doctor.ClientCertificate
}

// Cluster implements inspectpb.InspectServer.
func (s *Server) Cluster(
	ctx context.Context, q *inspectpb.ClusterRequest,
) (*inspectpb.ClusterReport, error) {
	who, root, err := s.caller(ctx)
	if err != nil {
		return nil, err
	}
	var timelines []*inspectpb.Timeline
	var asking sync.WaitGroup // at the same time, so that a silent member delays the call only once
	if q.GetTimelines() {
		asking.Go(func() { timelines = s.timelines(ctx, q.GetDay()) })
	}
	r := s.report(ctx)
	found := doctor.WithClients(r.found, s.clientFindings(ctx, who, r.certificates))
	asking.Wait()
	v := s.member.View()
	keys := v.KV.Keys()
	if root {
		found = doctor.NamePrefixes(found, func() []doctor.PrefixUse { return PrefixUses(v) })
		found = doctor.NameUsers(found)
	} else {
		readable, _ := v.Auth.Ranges(who, false) // none after an error
		keys = newKeyspace(v, readable, wire.Range{}).keys
	}
	return &inspectpb.ClusterReport{
		Name:        s.cfg.Name,
		Color:       s.cfg.Color,
		Id:          s.member.ClusterID().String(),
		Version:     v.Cluster.Version(),
		Member:      s.member.MemberID().String(),
		Members:     r.Members,
		Findings:    findingsOf(found),
		Happenings:  r.Happenings,
		Revision:    v.KV.Rev(),
		Compacted:   max(0, v.KV.CompactRev()),
		Keys:        int64(keys),
		Leases:      int64(v.Leases.Len()),
		AuthEnabled: v.Auth.Enabled,
		CanEdit:     s.cfg.CanEdit,
		User:        who.User,
		Root:        root,
		Timelines:   timelines,
		Reserves:    r.Reserves,
	}, nil
}

// report returns what all members say. The callers of one second share it.
func (s *Server) report(ctx context.Context) *sharedReport {
	s.latest.mu.Lock()
	defer s.latest.mu.Unlock()
	if time.Since(s.latest.made) < keepReport {
		return s.latest.report
	}
	// Other callers use the report as well, so it does not end with this call.
	replies := reportQuestion.askAll(context.WithoutCancel(ctx), s, &struct{}{})
	out := &sharedReport{ClusterReport: &inspectpb.ClusterReport{}}
	visits := make([]survey.Visit, len(replies))
	names := map[string]string{}
	var leader *survey.Report
	var events []told
	for i, r := range replies {
		id := r.member.ID.String()
		names[id] = r.member.Name
		visits[i] = survey.Visit{Endpoint: r.member.Name, Member: id, Err: r.err, Took: r.took}
		if r.answer == nil {
			continue
		}
		visits[i].Report = r.answer.Report
		out.certificates = append(out.certificates, r.answer.ClientCertificates...)
		for _, h := range r.answer.Past.Happenings {
			events = append(events, told{h, nameOf(r.member)})
		}
		visits[i].ClockLag = r.asked.Add(r.took / 2).Sub(r.answer.Now)
		if r.answer.IsLeader && (leader == nil || r.answer.Term > leader.Term) {
			leader = r.answer.Report
		}
	}
	for _, r := range replies {
		out.Members = append(out.Members, memberOf(&r, leader))
	}
	found := doctor.Judge(visits, time.Now())
	out.Reserves = reservesOf(visits)
	for i, f := range found {
		found[i].Where = cmp.Or(names[f.Member], f.Member, "cluster")
	}
	for _, h := range merge(events) {
		out.Happenings = append(out.Happenings, &inspectpb.Happening{Time: h.Time.UnixMilli(),
			Code: h.Code, Where: h.member, What: h.What, Values: h.Values})
	}
	out.found = found
	s.latest.made, s.latest.report = time.Now(), out
	return out
}

func reservesOf(visits []survey.Visit) *inspectpb.Reserves {
	waits, tolerance := doctor.Outlook(visits)
	if tolerance == nil {
		return nil
	}
	out := &inspectpb.Reserves{FailureTolerance: int32(*tolerance)}
	for _, w := range waits {
		out.Joiners = append(out.Joiners, &inspectpb.Joiner{Name: w.Name, Zone: w.Zone,
			Reason: w.Reason, Spare: w.Spare, Size: int32(w.Size)})
	}
	return out
}

func findingsOf(found []doctor.Finding) (out []*inspectpb.Finding) {
	for _, f := range found {
		shown := &inspectpb.Finding{Code: f.Code, Severe: f.Severe, Where: f.Where,
			What: f.What, Advice: f.Advice, Values: f.Values}
		for _, c := range f.Commands {
			shown.Commands = append(shown.Commands, c.String())
			shown.CommandWords = append(shown.CommandWords,
				&inspectpb.Command{Words: c.Words, Output: c.Output})
		}
		out = append(out, shown)
	}
	return out
}

// PrefixUses returns the prefixes that have a quota. Only root may see their names.
func PrefixUses(v *machine.View) (uses []doctor.PrefixUse) {
	for r := range v.Limits.All() {
		if r.Quota() {
			uses = append(uses, doctor.PrefixUse{Prefix: string(r.Name),
				Keys: int64(v.KV.Count(r.Range())), MaxKeys: r.MaxKeys,
				Bytes: v.KV.Bytes(r.Range()), MaxBytes: r.MaxBytes})
		}
	}
	return uses
}

// memberOf describes a member. leader is the report of the leader, nil if there is none.
func memberOf(r *reply[memberReport], leader *survey.Report) *inspectpb.Member {
	m := &inspectpb.Member{
		Id:         r.member.ID.String(),
		Name:       r.member.Name,
		PeerUrls:   r.member.PeerURLs,
		ClientUrls: r.member.ClientURLs,
		Learner:    r.member.IsLearner,
	}
	a := r.answer
	if a == nil {
		m.Error = r.err.Error()
		return m
	}
	m.Leader = a.Report == leader
	if past := a.Past; len(past.Minutes) > 0 {
		m.Series = &inspectpb.Series{
			End:     past.End.Unix(),
			Writes:  seriesOf(past.Minutes, func(m *minute) float64 { return m.Writes }),
			Reads:   seriesOf(past.Minutes, func(m *minute) float64 { return m.Reads }),
			SyncP99: seriesOf(past.Minutes, func(m *minute) float64 { return m.SyncP99 }),
			DbSize:  seriesOf(past.Minutes, func(m *minute) float64 { return m.Size }),
		}
	}
	m.Version, m.Program = a.Version, a.Program()
	m.Uptime = int64(a.Uptime)
	m.SyncP99 = a.Sync.P99
	m.DbSize = a.Size
	m.DbInUse = a.InUse
	m.Quota = a.Quota
	m.DiskFree = int64(a.DiskFree)
	m.Clients = a.Clients
	m.Watchers = a.Watchers
	m.CertificateEnds = seconds(a.CertEnds)
	m.Alarms = a.Alarms
	m.UndoRevision, m.UndoTime = a.Undo.Revision, seconds(a.Undo.Time)
	m.LastBackup = seconds(a.LastBackup)
	if a.Archive != nil {
		m.Archives, m.ArchiveDelay = true, a.Archive.Delay
	}
	if leader != nil && leader.Commit > a.Applied {
		m.Behind = int64(leader.Commit - a.Applied)
	}
	for _, p := range a.Peers {
		if leader != nil && p.ID == leader.Member {
			m.LeaderRtt = p.RoundTrip
		}
	}
	return m
}
