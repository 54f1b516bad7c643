package rollout

const (
	// badChecks in a row take an instance off the list.
	badChecks = 3
	// goodChecks in a row prove a program. Many programs open their port before they use a setting.
	goodChecks = 4
	// slowStartChecks take about 5 s. Then the user learns why the program is not listed.
	slowStartChecks = 9
)

// health is the verdict of the checks of one program.
type health struct {
	healthy   bool
	goodInRow int
	badInRow  int
}

func (h health) after(good bool) health {
	if good {
		return health{healthy: true, goodInRow: h.goodInRow + 1}
	}
	return health{healthy: h.healthy && h.badInRow+1 < badChecks, badInRow: h.badInRow + 1}
}

func (e Checked) happen(in *Instance) {
	p := &in.program
	if p.state != running {
		return
	}
	before := p.health
	p.health = before.after(e.Err == nil)
	p.lastCheck = e.Err
	switch {
	case p.healthy && !before.healthy:
		in.becomeHealthy()
	case before.healthy && !p.healthy:
		p.sickAt = in.now
		in.sick, in.cause = true, e.Err.Error()
		in.tellOfList("the program is not healthy: " + in.cause)
	case !p.wasHealthy && p.badInRow == slowStartChecks:
		in.cause = e.Err.Error()
		in.tellOfList("the program is not healthy yet: " + in.cause)
	}
}

func (in *Instance) becomeHealthy() {
	if !in.program.wasHealthy {
		in.startTook = in.now.Sub(in.program.startedAt)
	}
	in.program.wasHealthy, in.sick, in.cause = true, false, ""
	if in.founder && len(in.choices()) == 1 { // nobody knows better settings
		in.settle()
	}
}
