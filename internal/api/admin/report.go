package admin

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Reported is the member that the report describes.
type Reported interface {
	Backend
	ClusterID() cluster.ID
	Verdict() wire.Verdict
	Size() engine.Sizes
	Disk() (dir string, free, total uint64)
}

// Report serves this member's report for "cairn doctor".
type Report struct {
	Member Reported
	// Own is the part of the report that does not come from Member. It is called for each request.
	Own func() survey.Report
}

// ServeHTTP implements http.Handler.
func (p *Report) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	r := p.Make()
	for i := range r.Waiting {
		r.Waiting[i].User = "" // this page is not only for root
	}
	b, err := json.Marshal(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(b)
}

// Make returns the report.
func (p *Report) Make() *survey.Report {
	r, m := p.Own(), p.Member
	v, size := m.View(), m.Size()
	r.Member = m.MemberID().String()
	r.Cluster = m.ClusterID().String()
	r.ClusterVersion = v.Cluster.Version()
	r.Downgrade = v.Downgrade.TargetVersion
	r.Now = time.Now()
	r.IsLeader = m.IsLeader()
	r.Term = v.Term
	r.Commit = m.Committed()
	r.Applied = v.Applied
	r.InUse = size.InUse
	r.Size = size.Total
	r.DiskDir, r.DiskFree, r.DiskSize = m.Disk()
	r.DiskFull = m.DiskFull()
	r.Health = survey.HealthOf(m.Verdict())
	if id := m.Leader(); id != 0 {
		r.Leader = id.String()
	}
	if err := m.Failed(); err != nil && err != wire.ErrNoSpace { // DiskFull tells that
		r.Failure = err.Error()
	}
	for _, a := range v.Alarms {
		r.Alarms = append(r.Alarms, survey.Alarm(a.Type.String(), a.Member.String()))
	}
	for _, o := range v.Cluster.Members() {
		r.Members = append(r.Members, survey.Member{
			ID:      o.ID.String(),
			Name:    o.Name,
			Learner: o.IsLearner,
			URLs:    o.ClientURLs,

			PeerURLs:    o.PeerURLs,
			AutoPromote: o.AutoPromote,
		})
		if o.ID == m.MemberID() {
			r.Learner = o.IsLearner
		}
	}
	return &r
}
