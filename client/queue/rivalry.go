package queue

import (
	"math/rand/v2"
	"time"
)

const (
	// mostChoices bounds the size of a claim. Each choice takes four of the 128 operations that a
	// server allows in a transaction by default.
	mostChoices = 16
	// longestYield bounds the pause after a lost race. Few other workers may be awake then.
	longestYield = 250 * time.Millisecond
	// longestRest bounds the pause of a worker that a crowd has overtaken. The crowd goes on.
	longestRest = time.Second
	// restFactor is that pause in times the lost attempt, so such attempts take a small share of a
	// worker's time.
	restFactor = 128
)

// rivalry keeps the cost of a task from growing with the number of workers. All of them want the
// oldest task. So a worker that has rivals names several tasks in its claim, and gets the oldest
// one that is still free. If even mostChoices are gone within one request, more workers search than
// the queue can serve, and this one rests for a random time.
type rivalry struct {
	choices     int           // tasks that the next claim names
	mostChoices int           // that the server allows
	yield       time.Duration // the longest pause after the last lost race
}

// won notes that the worker has got one of its choices. The first one has the place 0.
func (r *rivalry) won(place int) {
	r.choices = min(max(r.choices-1, 3*place+1), r.mostChoices)
	r.yield /= 2
}

// lost returns the pause after an attempt that has got none of the free tasks that it has found.
func (r *rivalry) lost(found int, took time.Duration) time.Duration {
	named := min(found, r.choices)
	r.choices = r.mostChoices
	took = max(took, time.Millisecond)
	if named == mostChoices {
		return rand.N(min(restFactor*took, longestRest))
	}
	r.yield = min(max(4*r.yield, took), longestYield)
	return rand.N(r.yield)
}

// waited forgets the losses if the queue was quiet for a while.
func (r *rivalry) waited(d time.Duration) {
	if d > longestYield {
		r.yield = 0
	}
}
