package doctor

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/survey"
)

// WithoutSpares leaves out the visits to spares of a cluster that has answered. Clients have such
// endpoints on purpose, and the report of the leader describes the spares.
func WithoutSpares(visits []survey.Visit) []survey.Visit {
	return slices.DeleteFunc(slices.Clone(visits), func(v survey.Visit) bool {
		return v.SpareOf != "" && slices.ContainsFunc(visits, func(o survey.Visit) bool {
			return o.Report != nil && o.Report.Cluster == v.SpareOf
		})
	})
}

// examinedSpares returns those that have told their Readiness.
func (j *judge) examinedSpares() []survey.Wait {
	waits, _ := Outlook(j.visits)
	return slices.DeleteFunc(waits, func(w survey.Wait) bool {
		return !w.Spare || w.Readiness == nil
	})
}

// spares applies the rules for a follower to each spare.
func (j *judge) spares() {
	j.silentSpares()
	j.outdatedSpares()
	for _, w := range j.examinedSpares() {
		first := len(j.found)
		r := &survey.Report{Member: w.ID, Certificates: w.Readiness.Certificates,
			Archive: w.Readiness.Archive}
		j.certificateOf(survey.Visit{Report: r})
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

func (j *judge) outdatedSpares() {
	for _, r := range j.reports {
		if !r.IsLeader || r.Autopilot == nil {
			continue
		}
		for _, w := range r.Autopilot.Waits {
			if !w.Spare || w.Readiness == nil || w.Readiness.Protocol >= r.Protocol {
				continue
			}
			level := w.Readiness.Protocol
			f := Finding{
				Code:   "several-versions",
				Severe: level < r.ClusterProtocol,
				What: fmt.Sprintf("the spare %s runs an older release (protocol %d), so it cannot "+
					"take a place", w.Name, level),
				Advice: "upgrade the spare, and restart it",
				Values: values{"versions": fmt.Sprintf("%s (protocol %d)", w.Name, level)},
			}
			if !f.Severe {
				f.What += " once the upgrade is finished"
			}
			j.add(f)
		}
	}
}

// StraySpares returns the findings about spares that run, and that the leader does not know, such
// as one with a wrong secret. listed has the visits to the spares that the operator expects.
func StraySpares(visits, listed []survey.Visit) (found []Finding) {
	waits, tolerance := Outlook(visits)
	for _, v := range listed {
		if tolerance == nil || !errors.Is(v.Err, survey.ErrJoiner) || v.SpareOf != "" {
			continue
		}
		reason := strings.TrimPrefix(v.Err.Error(), survey.ErrJoiner.Error()+": ")
		if slices.ContainsFunc(waits, func(w survey.Wait) bool { return w.Reason == reason }) {
			continue // the leader reports it
		}
		found = append(found, Finding{Code: "waits-to-join", Where: "cluster",
			What:   "the spare at " + v.Endpoint + " cannot take a place now: " + reason,
			Advice: waitAdvice, Values: values{"name": v.Endpoint, "reason": reason}})
	}
	return found
}

// UnfitSpares returns the findings about all spares that could not take a place.
func UnfitSpares(visits, listed []survey.Visit) []Finding {
	j := newJudge(visits, time.Time{})
	j.silentSpares()
	j.outdatedSpares()
	return append(j.found, StraySpares(visits, listed)...)
}
