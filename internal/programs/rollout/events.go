package rollout

import "github.com/cairn-kv/cairn/internal/programs/roster"

// Event is something that has happened to an instance.
type Event interface{ happen(*Instance) }

type (
	// Tick comes first, and at WakeAt.
	Tick struct{}
	// StopAsked says that the user wants the instance to end.
	StopAsked struct{}

	// SettingsRead has the newest settings.
	SettingsRead struct{ Settings *Settings }
	// RosterRead has the records of the service.
	RosterRead struct {
		Roster  *roster.Roster
		Address string // of this instance
		// Listed says that the roster does not follow from the last one, as after a restore.
		Listed bool
	}
	// RosterDenied says why the instance cannot read the records, until a person helps.
	RosterDenied struct{ Err error }
	// LeaseLost says that nobody renews a lease of the instance's record any more.
	LeaseLost struct{}
	// Recalled answers Recall, with nil for the settings that the cluster does not have any more.
	Recalled struct{ Settings []*Settings }
	// Written answers Write. Revision is 0 if a claim was too late, and after an error.
	Written struct {
		Revision int64
		Err      error
		Denied   bool // Err says which permission is missing
	}

	// Checked has the result of a health check of the running program.
	Checked struct{ Err error }
	// ProgramLeaving says that the program cannot serve any more. ProgramEnded follows.
	ProgramLeaving struct{}
	// ProgramEnded says that all processes of the program have ended.
	ProgramEnded struct {
		Failure string // such as "exit status 7"; empty for the code 0
	}

	// Registered has the result of an attempt to list the instance, between Announce and Withdraw.
	Registered struct {
		Err     error // why the instance may be missing in the list
		Drained bool  // an operator wants that
	}
	// Withdrawn answers Withdraw. After an error, the instance may stay listed for a TTL.
	Withdrawn struct{ Err error }
)

// Action is something that the driver of an instance has to do.
type Action interface{ action() }

type (
	// Start starts the program, and its health checks. Settings is nil for a program without any.
	Start struct{ Settings *Settings }
	// Stop ends the checks, and tells the program to end.
	Stop struct{}
	// Announce keeps the instance listed.
	Announce struct{}
	// Withdraw takes it off the list.
	Withdraw struct{}

	// Write puts the record of the instance. Only one is under way at a time.
	Write struct {
		Record roster.Record
		// Revive also puts the key that shows that the instance is alive.
		Revive bool
		// Claim makes it the claim of the turn. Then the write happens only if no record was
		// written after this revision, and if Record.Wants are still the newest settings.
		Claim int64
	}
	// Recall reads earlier settings from the history of the cluster.
	Recall struct {
		Stamps []*roster.Stamp
		Newest *Settings // has the layers that have not changed since
	}
	// Save replaces the local copy.
	Save struct{ Fallbacks Fallbacks }

	// Say tells the user what happens.
	Say struct{ Text string }
	// Exit is the last action. The result is that of the last program.
	Exit struct {
		Record  *roster.Record // the last one, or nil
		Refusal error          // why no program has started
	}
)

func (Start) action()    {}
func (Stop) action()     {}
func (Announce) action() {}
func (Withdraw) action() {}
func (Write) action()    {}
func (Recall) action()   {}
func (Save) action()     {}
func (Say) action()      {}
func (Exit) action()     {}
