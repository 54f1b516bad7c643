package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

// archiveLimit is the delay, in seconds, from which on the archive is late.
const archiveLimit = 60

// archived reports whether any member or spare has --archive.
func (j *judge) archived() bool {
	return slices.ContainsFunc(j.reports, func(r *survey.Report) bool {
		return r.Archive != nil
	}) ||
		slices.ContainsFunc(j.examinedSpares(), func(w survey.Wait) bool {
			return w.Readiness.Archive != nil
		})
}

func (j *judge) archive() {
	if !j.archived() {
		return
	}
	promoted := j.promotion()
	for _, r := range j.reports {
		a := r.Archive
		switch {
		case a == nil && r.IsLeader:
			j.add(Finding{
				Code:   "archive-late",
				Severe: true,
				Member: r.Member,
				What:   "leads without --archive, so nobody writes the archive",
				Advice: "give all members the same --archive, or let a member with it lead",
			})
		case a == nil:
		// An error counts at once: whoever has just named a wrong bucket should not wait a minute.
		case a.Delay >= archiveLimit || a.LastError != "":
			seconds := fmt.Sprint(int(a.Delay))
			reason := cmp.Or(a.LastError, "an upload has not finished yet")
			j.add(Finding{
				Code:   "archive-late",
				Severe: a.Delay >= archiveLimit,
				Member: r.Member,
				What:   fmt.Sprintf("the archive is %s s behind: %s", seconds, reason),
				Advice: "check the store and its credentials; the leader catches up by itself",
				Values: values{"seconds": seconds, "error": reason},
			})
		}
		if a != nil && a.Shared != "" && !promoted {
			j.add(Finding{
				Code: "archive-shared",
				What: "another cluster writes to the archive, or a standby was promoted: " +
					"see the timeline " + a.Shared,
				Advice: "make sure that clients use only one of the clusters, and give each its " +
					"own --archive",
				Values: values{"timeline": a.Shared},
			})
		}
		if a != nil && r.IsLeader {
			j.archiveUpkeep(r)
		}
		// An etcd has no such option, and a learner never leads.
		if !r.IsLeader && (a != nil || (r.Server != survey.Etcd && !r.Learner)) {
			j.couldArchive(r)
		}
	}
}

// couldArchive checks that the archive would go on if a follower or a spare became the leader.
func (j *judge) couldArchive(r *survey.Report) {
	if r.Archive == nil && j.archived() {
		const reason = "it runs without --archive"
		j.add(Finding{
			Code:   "archive-differs",
			Severe: true,
			Member: r.Member,
			What:   "the archive ends when it leads, because " + reason,
			Advice: "give it the same --archive and --archive-key-file as the others, and restart it",
			Values: values{"error": reason},
		})
	}
	for _, leader := range j.reports {
		if leader.IsLeader && leader.Archive != nil && r.Archive != nil {
			j.sameArchive(leader.Archive, r)
		}
	}
}

func (j *judge) archiveUpkeep(leader *survey.Report) {
	a := leader.Archive
	if a.ReadError != "" {
		j.add(Finding{
			Code:   "archive-differs",
			Severe: true,
			Member: leader.Member,
			What:   "writes the archive, but may not read it: " + a.ReadError,
			Advice: "let the members read objects (s3:GetObject, and kms:Decrypt with a KMS key): " +
				"nothing is lost, but the archive ends when another member leads",
			Values: values{"error": a.ReadError},
		})
	}
	if a.UpkeepError != "" {
		j.add(Finding{
			Code:   "archive-upkeep",
			Member: leader.Member,
			What:   "restores work, but the archive grows without a limit: " + a.UpkeepError,
			Advice: "check that the members may write and delete objects; the leader retries",
			Values: values{"error": a.UpkeepError},
		})
	}
	if forks := strings.Join(a.Forks, ", "); forks != "" {
		j.add(Finding{
			Code:   "archive-forked",
			What:   "a restore will ask for a timeline, because this cluster does not continue " + forks,
			Advice: "compare the timelines, and retire those whose writes nobody needs",
			Values: values{"timelines": forks},
			Commands: []words.Command{
				words.Cairn("archive", "status", a.URL, "--archive-key-file", a.KeyFile)},
		})
	}
}

// sameArchive checks that a follower could take over the archive of the leader.
func (j *judge) sameArchive(leader *survey.Archive, follower *survey.Report) {
	a := follower.Archive
	if len(a.Keys) == 0 || len(leader.Keys) == 0 {
		return
	}
	if !slices.Contains(a.Keys, leader.Keys[0]) || !slices.Contains(leader.Keys, a.Keys[0]) {
		own, others := strings.Join(a.Keys, ", "), strings.Join(leader.Keys, ", ")
		j.add(Finding{
			Code:   "archive-key",
			Severe: true,
			Member: follower.Member,
			What:   fmt.Sprintf("has other keys for the archive (%s) than the leader (%s)", own, others),
			Advice: "put the keys of all members into one --archive-key-file, give it to each " +
				"member, and restart them",
			Values: values{"own": own, "leader": others},
		})
		return
	}
	// A look from before the leader's first object proves nothing. Reports differ a little in age.
	if a.Age == 0 || leader.Age < a.Age+1 {
		return
	}
	for timeline, written := range leader.Timelines {
		read, found := a.Timelines[timeline]
		if found && written.Sub(read).Seconds() < a.Age+2*archiveLimit {
			return
		}
		reason := cmp.Or(a.ReadError, a.URL+" lacks the newest objects of "+timeline)
		j.add(Finding{
			Code:   "archive-differs",
			Severe: true,
			Member: follower.Member,
			What:   "cannot read the archive that the leader writes: " + reason,
			Advice: "give all members the same --archive and credentials; a directory must be " +
				"one shared file system",
			Values: values{"error": reason},
		})
	}
}
