package lifecycle

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// A spare reads its archive as often as a follower does by default, and sooner after an error.
	spareReadsEvery   = 30 * time.Second
	spareRetriesAfter = 3 * time.Second
	// maxReadiness keeps a request to join below the size that the leader takes.
	maxReadiness = 8 << 10
	// spareMissedFor ends the finding about a spare that was stopped on purpose.
	spareMissedFor = 24 * time.Hour
)

// selfCheck is what a process without data finds out about itself, for the doctor.
type selfCheck struct {
	process *Process
	archive *archive.Archive // nil without --archive
	reading sync.WaitGroup

	mu      sync.Mutex
	spareOf cluster.ID // 0 unless the leader has just called it a spare
	busy    bool
	read    time.Time // when the last complete look at the archive began
	ends    map[string]time.Time
	err     error
}

// readiness returns the survey.Readiness for a request to join. It does not wait for the store.
func (c *selfCheck) readiness() json.RawMessage {
	r := survey.Readiness{Certificates: c.process.Certificates(), Protocol: int(wire.CurrentLevel)}
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.archive; a != nil {
		r.Archive = &survey.Archive{URL: a.URL, Keys: a.Keys.Fingerprints(), Timelines: c.ends}
		if !c.read.IsZero() {
			r.Archive.Age = time.Since(c.read).Seconds()
		}
		if c.err != nil {
			r.Archive.ReadError = fmt.Sprintf("%.500s", c.err.Error())
		}
	}
	if b, err := json.Marshal(r); err == nil && len(b) <= maxReadiness {
		return b
	}
	return nil
}

// heard takes the result of a round. A spare looks at its archive until ctx ends.
func (c *selfCheck) heard(ctx context.Context, of cluster.ID, spare bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.spareOf = 0; !spare {
		return
	}
	c.spareOf = of
	pause := spareReadsEvery
	if c.err != nil {
		pause = spareRetriesAfter
	}
	if c.archive == nil || c.busy || time.Since(c.read) < pause {
		return
	}
	c.busy = true
	c.reading.Go(func() {
		began := time.Now()
		ends, err := c.archive.Ends(ctx, of)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.busy, c.read, c.ends, c.err = false, began, ends, err
	})
}

// mark lets commands tell a spare from a member that has a problem.
func (c *selfCheck) mark(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		if c.spareOf != 0 {
			w.Header().Set(survey.SpareHeader, c.spareOf.String())
		}
		c.mu.Unlock()
		pages.ServeHTTP(w, r)
	})
}

// toldReadiness is what the processes that ask this member for a place have said of themselves.
type toldReadiness struct {
	byID expiringMap[cluster.ID, *survey.Readiness]
}

func (t *toldReadiness) note(q cluster.JoinRequest) {
	var r *survey.Readiness
	if json.Unmarshal(q.Readiness, &r) == nil {
		t.byID.put(q.ID, r, callerLasts)
	}
}

func (t *toldReadiness) of(id cluster.ID) *survey.Readiness { return t.byID.current()[id].value }

// knownSpares remembers the spares that have waited at this member, so that the doctor can miss
// one.
type knownSpares struct {
	byName expiringMap[string, cluster.ID]
}

func (k *knownSpares) note(q cluster.JoinRequest, spare bool) {
	if spare {
		k.byName.put(q.Name, q.ID, spareMissedFor)
	} else {
		k.byName.remove(q.Name)
	}
}

// silent returns the names of those that have stopped asking, and have not become members.
func (k *knownSpares) silent(v *cluster.View) (names []string) {
	for name, spare := range k.byName.current() {
		joined := v.Removed(spare.value) ||
			slices.ContainsFunc(v.Members(), func(m cluster.Member) bool { return m.Name == name })
		if !joined && time.Since(spare.noted) > callerLasts {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
