package doctor

import "slices"

// SpareHeader is on each response of a spare's client port. It has the ID of its cluster.
const SpareHeader = "X-Cairn-Spare-Of"

// Readiness is what a spare tells the leader of itself. Otherwise nobody would learn of a fault
// before the spare is needed. Its client port cannot show it, because a spare knows no users.
type Readiness struct {
	Certificates []Certificate `json:"certificates,omitempty"`
	Archive      *Archive      `json:"archive,omitempty"` // nil without --archive
}

// WithoutSpares leaves out the visits to spares of a cluster that has answered. Clients have such
// endpoints on purpose, and the report of the leader describes the spares.
func WithoutSpares(visits []Visit) []Visit {
	return slices.DeleteFunc(slices.Clone(visits), func(v Visit) bool {
		return v.SpareOf != "" && slices.ContainsFunc(visits, func(o Visit) bool {
			return o.Report != nil && o.Report.Cluster == v.SpareOf
		})
	})
}

// examinedSpares returns those that have told their Readiness. A spare of 0.4.0 does not.
func (j *judge) examinedSpares() []Wait {
	waits, _ := Outlook(j.visits)
	return slices.DeleteFunc(waits, func(w Wait) bool { return !w.Spare || w.Readiness == nil })
}

// spares applies the rules for a follower to each spare.
func (j *judge) spares() {
	j.silentSpares()
	for _, w := range j.examinedSpares() {
		first := len(j.found)
		r := &Report{Member: w.ID, Certificates: w.Readiness.Certificates,
			Archive: w.Readiness.Archive}
		j.certificateOf(Visit{Report: r})
		j.couldArchive(r)
		for i := first; i < len(j.found); i++ {
			j.found[i].Where, j.found[i].Member = "spare "+w.Name, ""
		}
	}
}

func (j *judge) silentSpares() {
	for _, r := range j.reports {
		if r.Autopilot == nil {
			continue
		}
		for _, name := range r.Autopilot.SilentSpares {
			j.add(Finding{
				Code: "spare-silent",
				What: "the spare " + name + " has stopped asking for a place, so it replaces nobody",
				Advice: "start it, or repair the network to it. If you have stopped it for good, " +
					"this note ends after a day",
				Values: values{"name": name},
			})
		}
	}
}
