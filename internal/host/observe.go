package host

import (
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// observe writes a decision of the replica to the log and the metrics. A round calls it, and no
// other code does this for decisions.
func (h *Host) observe(e replica.Event) {
	if h.cfg.Probe != nil {
		h.cfg.Probe.Decided(e)
	}
	log, m := h.cfg.Logger, h.cfg.Metrics
	switch e := e.(type) {
	case *replica.LeaderChanged:
		h.tenure.Swap(newLeaderTenure()).end()
		if e.New {
			m.LeaderChanges.Inc()
		}
		log.Info("leader changed", "logger", "raft", "leader", e.Leader.String(), "term", e.Term)
	case *replica.LeaderSuspected:
		log.Info("the leader is silent: asking the other members for an election", "logger", "raft",
			"leader", e.Leader.String(), "silence", e.Silence.String())
	case *replica.TransferStarted:
		log.Info("leadership is handed over", "to", e.To.String(), "why", e.Why)
	case *replica.HealthChanged:
		h.healthChanged(e)
	case *replica.WritingEnded:
		log.Error("the member has stopped writing and has to be restarted once the cause is removed", "error", e.Err.Error())
	case *replica.WritingPaused:
		if !e.Paused {
			log.Info("the member writes again")
			return
		}
		dir, _, _ := h.Disk()
		log.Error("the disk is full: the member waits for space", "dir", dir)
	case *replica.DamageFound:
		log.Error("the database is damaged: "+damageAdvice(h.View().Cluster.Members(),
			h.SparesEtcd()), "halted", e.Halted, "error", e.Err.Error())
	case *replica.ReadsSlow:
		m.SlowReads.Add(float64(e.Count))
	case *replica.ReadsFailed:
		m.FailedReads.Add(float64(e.Count))
	case *replica.LeaseExpired:
		m.LeaseExpired.Inc()
	case *replica.LeasesRenewed:
		m.LeaseRenewed.Add(float64(e.Count))
	case *replica.StepProposed:
		h.auditStep(e)
	case *replica.StepEnded:
		h.stepEnded(e)
	case *replica.VersionProposed:
		log.Info("the cluster's version is set", "from", e.From, "to", e.To)
	case *replica.DowngradeEnded:
		log.Info("the cluster has been downgraded", "cluster-version", e.Version)
	case *replica.StorageChanged:
		log.Info("the database's schema follows the cluster's version", "storage-version",
			e.Version)
		if e.Downgrade != "" {
			log.Info("The server is ready to downgrade", "target-version", e.Downgrade,
				"server-version", h.cfg.Version)
		}
	case *replica.MirrorSet:
		if e.Err != nil {
			log.Warn("the keys of the v2 API are not mirrored as asked for", "prefix", e.Prefix,
				"error", e.Err.Error())
			return
		}
		log.Info("the keys of the v2 API are mirrored", "prefix", e.Prefix)
	case *replica.HistoryCompacted:
		if e.Err != nil {
			log.Warn("failed auto compaction", "revision", e.Revision, "error", e.Err.Error())
			return
		}
		log.Info("completed auto compaction", "revision", e.Revision)
	case *integrity.DataDiffers:
		log.Error("members hold different data: raising the CORRUPT alarm", "alarmed-member-id",
			e.Member.String(),
			"revision", e.Rev, "compact-revision", e.CompactRev, "hash", e.Hash)
	case *integrity.AlarmPostponed:
		log.Error("members hold different data: start and upgrade all members, so that the "+
			"CORRUPT alarm can name the wrong one", "suspected-member-id", e.Member.String())
	case *integrity.DiffersBesideEtcd:
		log.Error("members hold different data: run `cairn ctl check --against`; cairn raises no "+
			"alarm beside an etcd", "suspected-member-ids", cluster.Join(e.Members), "revision", e.Rev)
	case *integrity.Incomparable:
		if len(e.Members) == 0 {
			log.Info("no member is reported as incomparable any more")
			return
		}
		log.Warn("the data of members cannot be compared with those of this one: run `cairn doctor`",
			"remote-peer-ids", cluster.Join(e.Members))
	case *replica.IndexFull:
		logIndexFull(h.cfg.Logger, e.Index)
	case *replica.AlarmWithdrawn:
		log.Info("the database has room again: withdrawing the alarm NOSPACE", "size", e.InUse,
			"quota", h.cfg.QuotaBytes)
	case *integrity.NotCompared:
		log.Info("the database is not compared with those of other members at start",
			"in-use-bytes", e.InUse)
	case *replica.EtcdNoted:
		log.Info("an etcd is a member: a CORRUPT alarm would stop the writes of all members")
	case *replica.Published:
		log.Info("published local member to cluster through raft",
			"local-member-id", h.cfg.MemberID.String(), "cluster-id", h.cfg.ClusterID.String())
		close(h.life.ready)
	case *replica.DataLost:
		h.leaveAfterLoss(e.Err)
	case *replica.OlderCopy:
		h.noteOlderCopy(e)
	case *replica.HistoryDiffers:
		log.Error("a member has another history, so the two exchange no entries: run `cairn doctor`",
			"remote-peer-id", e.Member.String(),
			"local", e.Own.String(), "remote", e.Other.String())
	case *replica.Left:
		h.leave()
	}
}

// leave ends the member's part in the cluster: the log says so, or another member does.
func (h *Host) leave() {
	h.life.depart(func() {
		h.cfg.Logger.Warn("the member has been permanently removed from the cluster",
			"local-member-id", h.cfg.MemberID.String())
	})
}
