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
	// RosterRead has the state and the records of the service.
	RosterRead struct {
		Roster  *roster.Roster
		Address string // of this instance
	}
	// RosterDenied says why the instance cannot read the records, until a person helps.
	RosterDenied struct{ Err error }
	// Disconnected says that the next settings and the next roster may not follow from the last
	// ones, as after a restore. No earlier call is answered after it.
	Disconnected struct{}
	// LeaseLost says that nobody renews a lease of the instance's record any more.
	LeaseLost struct{}
	// Recalled answers Recall. Settings is nil if the cluster does not have them any more.
	Recalled struct {
		Revision int64
		Settings *Settings
	}
	// Written answers Write. Revision is 0 if the write was too late, and after an error.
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
		Failure    string // such as "exit status 7"; empty for the code 0
		Crashed    bool   // it has failed by itself, whatever stop came with it
		NotStarted bool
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
		Revive bool // also put the key that shows that the instance is alive
		// Seen, if it is set, lets the write happen only if the state is still that of this roster.
		Seen *roster.Roster
		// State, if it is set, is put too. Then no record may be newer than Seen either.
		State *roster.State
	}
	// Recall reads the settings of a revision from the history. It tries until it has an answer.
	Recall struct {
		Revision int64
		Newest   *Settings
	}
	// Confirm makes the driver take the keys as they are: a person has accepted their loss.
	Confirm struct{}
	// Save replaces the local copy.
	Save struct{ Copy Copy }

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
func (Confirm) action()  {}
func (Save) action()     {}
func (Say) action()      {}
func (Exit) action()     {}
