package undo

import "github.com/cairn-kv/cairn/internal/programs/keylayout"

// shape is what the keys of a request are.
type shape struct {
	counts     Counts
	tasks      int
	records    int  // keys in which a job or an instance has noted its state
	hasSetting bool // or a drain mark
}

func (s *shape) add(c Change, role keylayout.Role) {
	switch {
	case role == keylayout.RoleTask:
		s.tasks++
	case role == keylayout.RoleRecord, role == keylayout.RoleJob && !c.Deleted:
		s.records++
	case role == keylayout.RoleSetting, role == keylayout.RoleMark:
		s.hasSetting = true
	}
}

func (r request) onlyDeletes() bool { return r.counts[Overwrite]+r.counts[Creation] == 0 }

func (r request) hasOneTask() bool { return r.changes == 1 && r.tasks == 1 }

// isTraffic reports whether a program only adds tasks, sets them aside, or keeps records.
func (r request) isTraffic() bool {
	return !r.mark.standsAlone() &&
		(r.records == r.changes || (r.tasks+r.records == r.changes && !r.onlyDeletes()))
}
