package virtual_test

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/internal/cli/admin/dump"
	"github.com/cairn-kv/cairn/internal/cli/admin/past"
	"github.com/cairn-kv/cairn/internal/cli/admin/undo"
	"github.com/cairn-kv/cairn/internal/cli/app/apply"
	"github.com/cairn-kv/cairn/internal/cli/etcd/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/test/virtual"
)

var undoSeeds = flag.Int("undo.seeds", 2, "seeds of TestUndoBelowRunningPrograms")

const settingsPrefix = "app/config/"

// undoMistake turns some of the settings into requests.
type undoMistake struct {
	name    string
	noun    string // by which history calls it
	inBatch int    // settings in one request; 0 stands for a single request
	op      func(key string) clientv3.Op
}

func deleteKey(key string) clientv3.Op { return clientv3.OpDelete(key) }
func spoilKey(key string) clientv3.Op  { return clientv3.OpPut(key, "wrong") }

var undoMistakes = []undoMistake{
	{"a loop of del", "deletion", 1, deleteKey},
	{"a loop of put", "overwrite", 1, spoilKey},
	{"batches of del", "deletion", 7, deleteKey},
	{"batches of put", "overwrite", 7, spoilKey},
	{"the settings", "deletion", 0,
		func(string) clientv3.Op {
			return clientv3.OpDelete(settingsPrefix, clientv3.WithPrefix())
		}},
	{"everything", "deletion", 0,
		func(string) clientv3.Op { return clientv3.OpDelete("app/", clientv3.WithPrefix()) }},
}

// An operator makes a mistake below the prefix of a running application, and then pastes what cairn
// prints.
func TestUndoBelowRunningPrograms(t *testing.T) {
	// A reader of an archive asks for this signal. The first such call must not be in virtual time.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	defer signal.Reset(syscall.SIGPIPE)
	for seed := range *undoSeeds {
		mistake := undoMistakes[seed%len(undoMistakes)]
		t.Run(fmt.Sprint(seed, " ", mistake.name), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				undoMistakeAsAdvised(t, rand.New(rand.NewPCG(uint64(seed), 57)), mistake)
			})
		})
	}
}

func undoMistakeAsAdvised(t *testing.T, chance *rand.Rand, mistake undoMistake) {
	o := newUndoOperator(t, chance)
	want := map[string]string{}
	set := func(key, value string) {
		o.do(clientv3.OpPut(key, value))
		want[key] = value
	}
	remove := func(key string) {
		o.do(clientv3.OpDelete(key))
		delete(want, key)
	}
	for i := range 20 + chance.IntN(130) {
		set(fmt.Sprint(settingsPrefix, i), fmt.Sprint(chance.Int()))
	}
	keys := slices.Sorted(maps.Keys(want))
	chance.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	everything := mistake.name == "everything"
	app := startUndoApplication(t, o.programClient(), chance)
	defer app.stop()
	if !everything { // an undo cannot tell this lock from data that were deleted with it
		app.contend("app/mutex", app.lockByTxn)
	}
	if o.cluster.Passwords && !everything { // only its user tells a consumer from the operator
		app.repeat(app.useQueue)
	}
	remove(keys[0]) // on purpose
	set(keys[1], "tuned")
	time.Sleep(8 * time.Second)

	before := o.do()
	if mistake.inBatch == 0 {
		app.excuseUpTo(everything, func() int64 { return o.do(mistake.op("")) })
	} else {
		for batch := range slices.Chunk(keys[4:], mistake.inBatch) {
			var ops []clientv3.Op
			for _, key := range batch {
				ops = append(ops, mistake.op(key))
			}
			o.do(ops...)
			time.Sleep(time.Duration(chance.IntN(100)) * time.Millisecond)
		}
	}
	time.Sleep(8 * time.Second)
	set(keys[3], "later")
	set(keys[4], "repaired by hand")
	set(settingsPrefix+"new", "later")
	if mistake.inBatch > 0 && chance.IntN(2) == 0 {
		remove(keys[2])
	}
	if o.cluster.LocalHistory {
		_, err := o.client.Compact(t.Context(), o.do(), clientv3.WithCompactPhysical())
		require.NoError(t, err)
	}

	spoiled := o.settings()
	require.NotEqual(t, want, spoiled)
	history := "cairn history app/ --prefix" + o.flags
	if o.cluster.Archive {
		history += " --archive-key-file none --archive " + o.cluster.ArchiveURL
	}
	if mistake.noun == "deletion" && chance.IntN(2) == 0 {
		history += " --deleted"
	}
	out := o.follow(o.run(history), "the (?:largest|last) "+mistake.noun)
	require.Equal(t, want, o.settings(), out)
	if !everything {
		out = o.follow(out, "this undo")
		require.Equal(t, spoiled, o.settings(), out)
		out = o.follow(out, "this undo")
		require.Equal(t, want, o.settings(), out)
	}
	app.checkAndStopWriters()

	// A preview advises these two flags. They take back later writes, but must not touch a lock.
	out = o.run(fmt.Sprint("cairn undo app/ --changed --created --yes --at rev:", before, o.flags))
	require.Contains(t, out, "belongs to a lock or an election")
	app.checkCoordination()
}

// undoOperator runs commands in virtual time.
type undoOperator struct {
	t       *testing.T
	cluster *virtual.Cluster
	client  *clientv3.Client
	flags   string
	environ []string
}

func newUndoOperator(t *testing.T, chance *rand.Rand) *undoOperator {
	users := chance.IntN(2) == 0 // history learns them from the archive
	c := virtual.New(t, virtual.Features{Voters: 1 + 2*chance.IntN(2),
		Passwords: users, Archive: users, LocalHistory: chance.IntN(2) == 0})
	o := &undoOperator{t: t, cluster: c, client: c.Etcd(c.URLs()...), environ: []string{},
		flags: " --endpoints " + strings.Join(c.URLs(), ",")}
	if c.Passwords {
		o.environ = []string{"ETCDCTL_USER=" + virtual.User + ":" + virtual.Password}
	}
	return o
}

func (o *undoOperator) programClient() *clientv3.Client {
	cfg := clientv3.Config{Endpoints: o.cluster.URLs()}
	if o.cluster.Passwords {
		cfg.Username, cfg.Password = "app", "app"
		o.run("cairn user add app:app" + o.flags)
		o.run("cairn user grant-role app root" + o.flags)
	}
	k, err := o.cluster.NewEtcd(cfg)
	require.NoError(o.t, err)
	return k
}

func (o *undoOperator) do(ops ...clientv3.Op) (revision int64) {
	resp, err := o.client.Txn(o.t.Context()).Then(ops...).Commit()
	require.NoError(o.t, err)
	return resp.Header.Revision
}

func (o *undoOperator) settings() map[string]string {
	return valuesBelow(o.t, o.client, settingsPrefix)
}

func valuesBelow(t *testing.T, k *clientv3.Client, prefix string) map[string]string {
	resp, err := k.Get(t.Context(), prefix, clientv3.WithPrefix())
	require.NoError(t, err)
	all := map[string]string{}
	for _, kv := range resp.Kvs {
		all[string(kv.Key)] = string(kv.Value)
	}
	return all
}

func (o *undoOperator) run(line string) string {
	output, code := o.try(line)
	require.Zero(o.t, code, output)
	return output
}

func (o *undoOperator) try(line string) (output string, code int) {
	var out bytes.Buffer
	words := strings.Fields(line)
	p := &etcdctl.Program{Short: words[1:2], Args: words[2:], Stdin: strings.NewReader(""),
		Stdout: &out, Stderr: &out, Environ: o.environ, Context: o.t.Context(),
		Signals: make(chan os.Signal), DialOptions: []grpc.DialOption{o.cluster.Dialer()},
		Extend: func(s *frame.Session) {
			s.Add("", undo.Command(s), past.HistoryCommand(s), apply.Command(s),
				dump.LoadCommand(s))
		}}
	code = p.Run()
	return line + "\n" + out.String(), code
}

// follow runs the first command that an output offers for something, and then does as its preview
// says.
func (o *undoOperator) follow(output, what string) string {
	advice := regexp.MustCompile("To undo " + what + ": (.*)").FindStringSubmatch(output)
	require.NotNil(o.t, advice, output)
	preview, line := o.run(advice[1]), advice[1]+" --yes"
	if printed := regexp.MustCompile("To do it: (.*)").FindStringSubmatch(preview); printed != nil {
		line = printed[1]
	} else {
		require.Contains(o.t, preview, "Add --yes to do it.", output)
	}
	time.Sleep(time.Second)
	return o.run(line)
}
