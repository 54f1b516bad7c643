package supervise

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// systemd sees one process that runs all the time. It does not know that the program restarts, or
// waits for a lock or a task. So cairn speaks for the unit while no program does. And systemd stops
// cairn also because the program has failed, which is no wish of an operator.

const (
	// mainVariable has the ID of the process that systemd has started. See systemd.exec(5).
	mainVariable = "SYSTEMD_EXEC_PID"
	// anyProcess is its value for a command that another one wraps: that has no ID yet.
	anyProcess = "*"

	// startTimeout is systemd's default for TimeoutStartSec and TimeoutStopSec. A unit is not
	// told its own.
	startTimeout   = 90 * time.Second
	pingsPerPeriod = 3
	spanBits       = 48 // of microseconds: nine years, so that no sum overflows
	// memoryPoll is how long a kill for memory explains a stop, at least. With OOMPolicy=continue,
	// an older one has nothing to do with it.
	memoryPoll = 3 * time.Second
)

// verdict is the reason why systemd stops a unit whose program has failed.
type verdict string

const (
	noVerdict   verdict = ""
	hung        verdict = "it has not answered the watchdog of systemd"
	outOfMemory verdict = "the kernel has killed a process for its memory"
)

// isMainProcess is false for a command in a script of a unit.
func isMainProcess() bool {
	main := os.Getenv(mainVariable)
	return main == anyProcess || main == strconv.Itoa(os.Getpid())
}

// unitPhase says who answers the watchdog.
type unitPhase int

const (
	noProgram      unitPhase = iota // or one that stops: cairn answers
	programBusy                     // it starts or stops: cairn answers until the deadline
	programServing                  // the program answers
)

// unit is the service of systemd whose main process this is. Without one, it is nil.
type unit struct {
	notify     func(message string)
	oomKills   func() int    // counts those of the unit
	unitPeriod time.Duration // WatchdogSec; 0 without it
	changed    chan struct{}

	mu       sync.Mutex
	phase    unitPhase
	period   time.Duration // a program can change it
	fedAt    time.Time     // zero until the watchdog runs. An earlier ping would start it
	doomed   bool          // the program has asked for the watchdog's signal
	began    time.Time     // programBusy
	deadline time.Time     // of programBusy
	longest  time.Duration // of all starts
	status   string        // cairn's own
	kills    [2]int        // at the last two polls, the older one first
}

func unitOfProcess() *unit {
	// Podman, and systemd before 248, do not name the main process.
	unnamed := os.Getenv(mainVariable) == "" && os.Getenv("NOTIFY_SOCKET") != ""
	if !isMainProcess() && !unnamed {
		return nil
	}
	period, _ := daemon.SdWatchdogEnabled(false) // 0 for a variable that is no number
	return newUnit(period, oomKillCounter(), func(message string) {
		_, _ = daemon.SdNotify(false, message) // systemd itself reports a unit that is silent
	})
}

func newUnit(period time.Duration, oomKills func() int, notify func(string)) *unit {
	kills := oomKills()
	return &unit{notify: notify, oomKills: oomKills, unitPeriod: period, period: period,
		kills: [2]int{kills, kills}, changed: make(chan struct{}, 1)}
}

// serve returns when end is closed.
func (u *unit) serve(end <-chan struct{}) {
	polls := time.Tick(memoryPoll)
	for {
		var pings <-chan time.Time
		if period := u.feed(); period > 0 {
			pings = time.After(period / pingsPerPeriod)
		}
		select {
		case <-pings:
		case <-u.changed:
		case <-polls:
			u.mu.Lock()
			u.kills = [2]int{u.kills[1], u.oomKills()}
			u.mu.Unlock()
		case <-end:
			return
		}
	}
}

// feed pings the watchdog if that is up to cairn, and then returns its period.
func (u *unit) feed() time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.phase == programServing || (u.phase == programBusy && time.Now().After(u.deadline)) {
		return 0
	}
	u.ping()
	return u.period
}

func (u *unit) ping() {
	if u.period > 0 && !u.fedAt.IsZero() {
		u.fedAt = time.Now()
		u.notify(daemon.SdNotifyWatchdog)
	}
}

// update changes the state under its lock, and lets serve look at it again.
func (u *unit) update(change func()) {
	if u == nil {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	change()
	select {
	case u.changed <- struct{}{}:
	default:
	}
}

func (u *unit) tellReady(status string) {
	u.update(func() {
		u.fedAt, u.status = time.Now(), status
		u.notify(daemon.SdNotifyReady + "\nSTATUS=" + strings.ReplaceAll(status, "\n", " "))
	})
}

// programStarts gives a program the time for its start that it has alone. A task has no start.
func (u *unit) programStarts(kind Kind) {
	u.update(func() {
		if u.status != "" {
			u.status = ""
			u.notify("STATUS=")
		}
		u.ping()
		kills := u.oomKills()
		u.phase, u.began, u.kills = programBusy, time.Now(), [2]int{kills, kills}
		u.deadline = u.began.Add(max(startTimeout, 2*u.longest))
		if kind == Task {
			u.phase = programServing
		}
	})
}

func (u *unit) programStops() { u.update(func() { u.phase = noProgram }) }

func (u *unit) programHasEnded() {
	u.update(func() {
		u.phase = noProgram
		if u.period != u.unitPeriod { // the next program reads the unit's from its variables
			u.period = u.unitPeriod
			u.notify("WATCHDOG_USEC=" + strconv.FormatInt(u.period.Microseconds(), 10))
		}
	})
}

// observe reads a message of the program, before systemd gets it.
func (u *unit) observe(message string) {
	u.update(func() {
		for line := range strings.SplitSeq(message, "\n") {
			name, value, _ := strings.Cut(line, "=")
			micros, err := strconv.ParseUint(value, 10, spanBits)
			span := time.Duration(micros) * time.Microsecond // the largest one if it is too large
			isSpan := err == nil || errors.Is(err, strconv.ErrRange)
			switch {
			case line == daemon.SdNotifyReady:
				u.programAnswers()
				if u.fedAt.IsZero() {
					u.fedAt = time.Now()
				}
			case line == daemon.SdNotifyWatchdog:
				u.programAnswers()
				u.fedAt = time.Now()
			case line == daemon.SdNotifyStopping && u.phase == programServing:
				u.phase, u.began = programBusy, time.Now()
				u.deadline = u.began.Add(startTimeout)
			case line == "WATCHDOG=trigger":
				u.doomed = true
			case name == "WATCHDOG_USEC" && isSpan:
				u.period, u.fedAt = span, time.Now()
			case name == "EXTEND_TIMEOUT_USEC" && isSpan && time.Until(u.deadline) < span:
				u.deadline = time.Now().Add(span)
			}
		}
	})
}

// programAnswers leaves a whole period to the program.
func (u *unit) programAnswers() {
	if u.phase == programBusy {
		u.phase, u.longest = programServing, max(u.longest, time.Since(u.began))
		u.ping()
	}
}

// hasWatchdogStruck reports whether a signal that comes now is that of the watchdog. That is
// SIGABRT, unless the unit has another WatchdogSignal.
func (u *unit) hasWatchdogStruck(isAbort bool) bool {
	if u == nil {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	overdue := !u.fedAt.IsZero() && time.Since(u.fedAt) >= u.period
	return u.doomed || (u.period > 0 && (isAbort || overdue))
}

// memoryVerdict also knows of a worker process or a script's child, for which systemd stops the
// whole unit although the first process lives.
func (u *unit) memoryVerdict() verdict {
	if u == nil {
		return noVerdict
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.oomKills() > u.kills[0] {
		return outOfMemory
	}
	return noVerdict
}
