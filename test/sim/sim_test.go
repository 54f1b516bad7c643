package sim

import (
	"flag"
	"os"
	"reflect"
	"runtime/debug"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	flagSeed    = flag.Uint64("sim.seed", 0, "the first seed to run")
	flagSeeds   = flag.Int("sim.seeds", 3, "how many seeds to run")
	flagFor     = flag.Duration("sim.for", 0, "how long to run seeds; replaces -sim.seeds")
	flagMembers = flag.Int("sim.members", 0,
		"how many voters to begin with; 0 lets the seed choose")
	flagTrace = flag.Bool("sim.trace", false, "print the whole trace")
	// The seed of a run is global, so a process can use only one processor. See run.sh.
	flagShards = flag.Int("sim.shards", 1, "how many processes share the runs")
	flagShard  = flag.Int("sim.shard", 0, "the number of this process, from 0")
)

// inShard reports whether this process does run number i of a test.
func inShard(i int) bool { return i%*flagShards == *flagShard }

// TestMain runs the garbage collector less often, because runs allocate much memory and keep
// little.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}

// virtual is the virtual time with faults in each run.
const virtual = 15 * time.Second

// play runs one seed.
func play(t *testing.T, o Options) (Report, error) { return Run(seeded(t, o)) }

// seeded prepares a run. Raft draws its election timeouts from crypto/rand, so it seeds that, too.
func seeded(t *testing.T, o Options) Options {
	cryptotest.SetGlobalRandom(t, o.Seed)
	o.Duration = virtual
	if *flagTrace {
		o.Trace = os.Stdout
	}
	return o
}

// TestSeeds runs many seeds. A failure prints its seed and the command that repeats the run.
func TestSeeds(t *testing.T) {
	var total Counts
	n, failed := 0, 0
	shapes := map[int]int{}
	for i, begun := 0, time.Now(); ; i++ {
		// real time: -sim.for asks for it
		if *flagFor > 0 && time.Since(begun) > *flagFor || *flagFor == 0 && i == *flagSeeds {
			break
		}
		if !inShard(i) {
			continue
		}
		n++
		rep, err := play(t, Options{Seed: *flagSeed + uint64(i), Members: *flagMembers})
		if err != nil { // a long run goes on, and may find other faults
			t.Error(err)
			failed++
			require.Less(t, failed, 10, "too many seeds fail")
			continue
		}
		total.add(&rep.Counts)
		shapes[rep.Voters]++
	}
	t.Logf("%d seeds from %d, %.2f simulated hours, voters %v: %+v", n, *flagSeed,
		total.Simulated.Hours(), shapes, total)
	if n < 60 || *flagMembers > 0 {
		return
	}
	for i, v := 0, reflect.ValueOf(total); i < v.NumField(); i++ {
		if name := v.Type().Field(i).Name; !rare[name] {
			require.NotZero(t, v.Field(i).Int(), "%s is zero after all runs", name)
		}
	}
}

// rare holds the counts that may be zero in a few dozen runs.
var rare = map[string]bool{"Undecided": true, "Unused": true, "Prepared": true, "Gaps": true}

// TestSameSeedSameRun checks that the seed alone decides everything in a run.
func TestSameSeedSameRun(t *testing.T) { checkRepeats(t, 0) }

func checkRepeats(t *testing.T, seed uint64) {
	a, err := play(t, Options{Seed: seed})
	require.NoError(t, err)
	b, err := play(t, Options{Seed: seed})
	require.NoError(t, err)
	a.Undecided, b.Undecided = 0, 0 // porcupine gives up after a real time
	require.Equal(t, a, b)
}

func faultless(p *plan) {
	q := faultlessPlan(p.voters)
	q.clients = 1
	q.observers = 1
	q.leaseClients = 0
	*p = q
}

// TestNothingGoesWrong runs without faults.
func TestNothingGoesWrong(t *testing.T) {
	rep, err := play(t, Options{Seed: 1, Members: 3, tune: faultless})
	require.NoError(t, err)
	require.Equal(t, 1, rep.Elections)
	require.GreaterOrEqual(t, rep.Simulated, virtual+minSettle)
	require.NotZero(t, rep.Operations)
	require.NotZero(t, rep.Events)
	t.Logf("%+v", rep)
}
