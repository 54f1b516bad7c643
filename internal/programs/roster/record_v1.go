package roster

import (
	"encoding/json"
	"time"
)

// decodeFirstVersion reads how an instance of 0.11.0 is. It takes no part in a rollout.
func decodeFirstVersion(value []byte) (Record, error) {
	var old struct {
		Machine string
		Process string
		State   string
		Cause   string
		Since   time.Time
		Crashes int
		Runs    *Stamp
	}
	err := json.Unmarshal(value, &old)
	r := Record{Version: 1, Machine: old.Machine, Process: old.Process, Phase: Phase(old.State),
		Since: old.Since, Cause: old.Cause, Runs: old.Runs}
	if r.Runs != nil {
		r.Runs.Change = r.Runs.Revision
	}
	switch {
	case old.State == "healthy", old.State == "drained":
		r.Phase, r.Ready, r.Drained = Serving, true, old.State == "drained"
	case old.State == "unhealthy":
		r.Reason = ChecksFailed
	case old.State == "stopping":
		r.Phase = Terminating
	case old.State == "starting" && old.Crashes > 0:
		r.Reason = Crashed
	case old.State != "ended":
	case old.Cause == "it was stopped": // that format has only these texts
		r.Reason = Stopped
	case old.Cause == "the program has ended: exit status 0":
		r.Reason = Completed
	default:
		r.Reason = Crashed
	}
	return r, err
}
