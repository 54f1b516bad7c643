package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/cairn-kv/cairn/internal/survey"
)

// refusedFiles finds members that work only because they remember the previous content of a file.
func (j *judge) refusedFiles() {
	for _, r := range j.reports {
		for _, kind := range slices.Sorted(maps.Keys(r.RefusedFiles)) {
			if kind == PeerRenewal {
				continue // see renewals
			}
			j.add(Finding{
				Code:   "refused-files",
				Severe: true,
				Member: r.Member,
				What: fmt.Sprintf("cannot use its changed files (%s), so its next start will fail: %s",
					kind, r.RefusedFiles[kind]),
				Advice: "put the right files of this member in place, and do not restart it before " +
					"that. It uses the previous content meanwhile",
				Values: values{"files": kind, "error": r.RefusedFiles[kind]},
			})
		}
	}
}

// newest returns the report that knows most of the replicated state, or an empty one.
func (j *judge) newest() *survey.Report {
	newest := &survey.Report{}
	for _, r := range j.reports {
		if r.Applied >= newest.Applied {
			newest = r
		}
	}
	return newest
}

func (j *judge) missingAuth() {
	if slices.ContainsFunc(j.reports, func(r *survey.Report) bool { return r.UnusedPassword }) {
		j.add(Finding{
			Code: "unused-password",
			What: "authentication is off, although a member has a password for root",
			Advice: "when all clients have users, run `cairn ctl auth enable --create-root` with " +
				"ETCD_ROOT_PASSWORD. For an open cluster, take the password from the members",
		})
	}
	if !j.newest().NeedsInit {
		return
	}
	f := Finding{
		Code:   "not-initialized",
		What:   "authentication is off, so each client certificate allows everything",
		Advice: "run `cairn cluster init DIR`, with the directory of `cairn cluster new`",
	}
	if slices.ContainsFunc(j.reports, func(r *survey.Report) bool {
		return r.Archive != nil && len(r.Archive.Forks) > 0
	}) {
		f.Severe = true
		f.Advice = "the archive has an earlier cluster, so the members may have lost their data: " +
			"see docs/guide/recovery.md. If this cluster is meant to be new, " + f.Advice
	}
	j.add(f)
}
