package queue

import (
	"math/rand/v2"
	"time"
)

const (
	// mostChoices bounds the size of a claim. Each choice takes three of the 128 operations that a
	// server allows in a transaction by default.
	mostChoices = 16
	// longestYield is the longest delay that a task can get from a worker that yields to others.
	longestYield = 250 * time.Millisecond
)

// rivalry keeps the cost of a task from growing with the number of workers. All of them want the
// oldest task. So a worker that has rivals names several tasks in its claim, and gets the oldest
// one that is still free. If even these are gone, more workers search than the queue can serve, and
// this one yields for a random time.
type rivalry struct {
	choices     int           // tasks that the next claim names
	mostChoices int           // that the server allows
	yield       time.Duration // the longest pause after the last loss
}

// won notes that the worker has got one of its choices. The first one has the place 0.
func (r *rivalry) won(place int) {
	r.choices = min(max(r.choices-1, 2*place+1), r.mostChoices)
	r.yield /= 2
}

// lost returns the pause after an attempt that has got no task.
func (r *rivalry) lost(took time.Duration) time.Duration {
	r.choices = min(4*r.choices, r.mostChoices)
	r.yield = min(max(4*r.yield, took, time.Millisecond), longestYield)
	return rand.N(r.yield)
}

// waited forgets the losses if the queue was quiet for a while.
func (r *rivalry) waited(d time.Duration) {
	if d > longestYield {
		r.yield = 0
	}
}
