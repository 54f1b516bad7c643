//go:build unix

package supervise

import (
	"os"
	"sync/atomic"
	"time"
)

// Besides the caller, only a signal to many processes reaches a Shielded program: that of a process
// manager to a unit, or that of "pkill -f" to a command line. Both reach the supervisor, too. So if
// it has got none, a stop was for the caller alone, and has cut no such program short.

// answerTimeout is for a supervisor that somebody has suspended.
const answerTimeout = 3 * time.Second

// stopLog is the side of the supervisor.
type stopLog struct{ last atomic.Int64 } // by systemClock

func (l *stopLog) record(stops <-chan os.Signal) {
	for range stops {
		l.last.Store(int64(systemClock()))
	}
}

// answer waits for a signal that is sent just after that of the caller.
func (l *stopLog) answer(since time.Duration) testimony {
	time.Sleep(doubtWindow)
	if time.Duration(l.last.Load()) >= since {
		return stopSeen
	}
	return stopNotSeen
}

// programWitness is the supervisor of a program that has ended.
type programWitness struct {
	process *supervisorProcess
	began   time.Duration
}

// askForStop may be called while a later program runs. A signal shortly before the start counts,
// because its sender may have gone on to the new process.
func (w programWitness) askForStop() testimony {
	p, since := w.process, max(w.began-echoWindow, 1)
	answer := make(chan testimony, 1)
	p.questions.Store(since, answer)
	defer p.questions.Delete(since)
	p.send(order{Ask: since}, nil)
	select {
	case t := <-answer:
		return t
	case <-p.linkEnded:
	case <-time.After(answerTimeout):
	}
	return noTestimony
}

// answered drops an answer for which nobody waits.
func (p *supervisorProcess) answered(since time.Duration, t testimony) {
	if answer, ok := p.questions.LoadAndDelete(since); ok {
		answer.(chan testimony) <- t
	}
}
