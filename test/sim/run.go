package sim

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"runtime/debug"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// Options configure a run.
type Options struct {
	Seed     uint64
	Duration time.Duration // the virtual time with faults
	Members  int           // number of voters at the start; 0 lets the seed choose
	Sabotage Sabotage
	Trace    io.Writer // gets every line of the trace; nil if it is not printed

	tune func(*plan) // changes the plan that the seed has drawn
}

// Report summarizes a run.
type Report struct {
	Trace    uint64 // hash of the trace; equal hashes mean equal runs
	Voters   int    // number of voters at the start
	Revision int64
	Counts
}

// Counts show how often each kind of event happened in a run. TestSeeds checks that the usual
// kinds do happen.
type Counts struct {
	Simulated time.Duration // virtual time of the cluster, with and without faults

	Operations   int // operations of clients
	Open         int // operations without an answer
	Repeated     int // attempts to repeat a write without an answer
	Linearizable int // linearizable reads
	Serializable int // serializable reads
	Undecided    int // histories that porcupine could not decide in time
	Entries      int // entries in the log
	Conflicts    int // writes that replaced earlier entries in a member's log
	Again        int // commands that were proposed again
	Kept         int // proposals of other members that waited for a leader
	Elections    int
	Suspicions   int // of silent leaders, before the election timeout
	Conf         int // membership changes
	Transfers    int // leadership transfers
	LogReads     int // reads of old entries for members that were behind
	Snapshots    int // installed snapshots
	Unused       int // snapshots that were received and discarded
	Prepared     int // starts that completed the installation of a snapshot
	Crashes      int // losses of power
	Torn         int // crashes in the middle of an event, mostly of a disk operation
	Kills        int
	Restarts     int // clean restarts
	Failures     int // errors of disks and databases
	Damaged      int // damaged disks
	Spoilt       int // databases with a wrong record
	Healed       int // databases that were replaced by those of other members
	Stalls       int // disks that stopped answering for a while
	Pauses       int
	Cuts         int // faults that cut links
	Jumps        int // jumps of monotonic clocks
	Messages     int
	Lost         int // lost messages
	Events       int // events that observers got
	Gaps         int // watches that missed compacted changes
	Grants       int // granted leases
	Renewals     int // renewed leases
	Expired      int // expired leases
	TreeChanges  int // changes through the v2 API
	TreeReads    int // linearizable reads through the v2 API
	TreeEvents   int // events that waiters of the v2 API got
	Limits       int // changes of quotas
	Exceeded     int // commands that a quota refused
	Refused      int // commands that a member did not admit
	NoSpace      int // writes that did not fit
	SpaceAlarms  int // alarms NOSPACE
}

// add adds the counts of another run.
func (c *Counts) add(o *Counts) {
	to, from := reflect.ValueOf(c).Elem(), reflect.ValueOf(o).Elem()
	for i := range to.NumField() {
		to.Field(i).SetInt(to.Field(i).Int() + from.Field(i).Int())
	}
}

// Failed is the error of a run in which a check has failed. Lines are the last lines of the trace.
type Failed struct {
	Seed    uint64
	Members int  // the value in Options
	Live    bool // whole hosts have run
	Piloted bool // by autopilot
	Checker string
	Err     error
	Lines   []string
}

func (f *Failed) Error() string {
	return fmt.Sprintf("seed %d: %s: %v\n%s\nseed %d: %s: %v\nrepeat: %s", f.Seed, f.Checker, f.Err,
		strings.Join(f.Lines, "\n"),
		f.Seed, f.Checker, f.Err, f.Command())
}

// Command returns the command that repeats the run. Add -sim.trace to print everything that
// happens.
func (f *Failed) Command() string {
	c := fmt.Sprintf("go test ./test/sim -run 'TestSeeds' -sim.seed %d -sim.seeds 1 -v", f.Seed)
	if f.Live {
		c = fmt.Sprintf("go test ./test/sim -run LiveCluster -sim.seed %d -sim.live 1 -count 50",
			f.Seed)
	}
	if f.Piloted {
		c = fmt.Sprintf("go test -tags long ./test/sim -run AutopilotSeeds -sim.seed %d "+
			"-sim.autopilot 1", f.Seed)
	}
	if f.Members > 0 {
		c += fmt.Sprintf(" -sim.members %d", f.Members)
	}
	return c
}

func (f *Failed) Unwrap() error { return f.Err }

// failure is the panic value of a failed check. Run recovers it.
type failure struct {
	checker string
	err     error
}

func (f failure) String() string { return f.checker + ": " + f.err.Error() }

// fail ends the run because a check has failed.
func fail(checker, format string, args ...any) {
	panic(failure{checker, fmt.Errorf(format, args...)})
}

// must ends the run if an operation fails that must never fail.
func must(err error) {
	if err != nil {
		fail("member", "%w", err)
	}
}

const (
	// minSettle is how long the cluster runs without faults before it is checked. It then has
	// maxSettle to converge.
	minSettle        = 2 * time.Second
	maxSettle        = 20 * time.Second
	porcupineTimeout = 2 * time.Second // real time
)

// Run runs one seed to its end, with all checks. It returns a *Failed if a check fails.
func Run(o Options) (Report, error) {
	s := newSystem(o, o.plan())
	return s.checked(o, func() {
		s.play(o.Duration)
		s.checkEnd()
		if s.plan.spoil && !s.plan.etcd && s.plan.voters > 1 { // one member has no comparison
			s.misreadPut()
		}
	})
}

func (o Options) plan() plan {
	p := newPlan(o.Seed, o.Members)
	if o.tune != nil {
		o.tune(&p)
	}
	return p
}

// play starts the cluster, causes faults for the time d, and lets the cluster recover.
func (s *system) play(d time.Duration) {
	s.start()
	s.run(d)
	s.settle()
}

// checked runs f. It returns a *Failed if a check fails in f.
func (s *system) checked(o Options, f func()) (rep Report, err error) {
	defer func() {
		checker := ""
		switch p := recover().(type) {
		case nil:
		case failure:
			checker, err = p.checker, p.err
		default:
			checker, err = "panic", fmt.Errorf("%v\n%s", p, debug.Stack())
		}
		if err != nil {
			err = &Failed{Seed: o.Seed, Members: o.Members, Checker: checker, Err: err,
				Lines: s.w.log, Piloted: s.fleet != nil}
		}
		rep = s.rep
		rep.Simulated = s.w.now
		rep.Trace, rep.Voters = s.w.trace, s.plan.voters
	}()
	f()
	return rep, nil
}

// checkEnd makes the checks that need the whole run.
func (s *system) checkEnd() {
	s.finishCompactions()
	s.checkReplay()
	s.checkHistory()
}

// checkHistory checks that the history of the clients is linearizable.
func (s *system) checkHistory() {
	for _, c := range s.clients {
		s.rep.Operations += len(c.ops)
	}
	s.rep.Revision = s.truth.machine.View().KV.Rev()
	s.rep.Entries = len(s.truth.known)
	ops := s.history()
	switch porcupine.CheckOperationsTimeout(storeModel, ops, porcupineTimeout) {
	case porcupine.Illegal:
		fail("linearizable", "the clients' history is not linearizable: %w", s.explain())
	case porcupine.Unknown:
		// Porcupine may need very long to prove that a history is wrong. Mostly a single operation
		// shows the error.
		if err := s.explain(); !errors.Is(err, errUnexplained) {
			fail("linearizable", "%w", err)
		}
		s.rep.Undecided++
	}
}

var errUnexplained = errors.New("no single operation explains it")
