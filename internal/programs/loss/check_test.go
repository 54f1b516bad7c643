package loss

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/wire/follow"
)

type keyspace = map[string]*mvccpb.KeyValue

// cluster runs the scripts of the tests.
type cluster struct {
	states    []keyspace // by revision
	compacted int64
	histories int
	forks     []follow.Fork
	backup    *cluster
	isEtcd    bool
}

func (c *cluster) revision() int64 { return int64(len(c.states) - 1) }

func (c *cluster) present() (now follow.Present) {
	now.Cluster, now.Revision = 1, c.revision()
	if !c.isEtcd {
		now.History, now.Forks = strconv.Itoa(c.histories), c.forks
	}
	return now
}

func (c *cluster) write(name, value string, lease int64) {
	next := maps.Clone(c.states[c.revision()])
	kv := &mvccpb.KeyValue{Key: []byte(name), Value: []byte(value), Lease: lease,
		CreateRevision: c.revision() + 1, ModRevision: c.revision() + 1}
	if old := next[name]; old != nil {
		kv.CreateRevision = old.CreateRevision
	}
	next[name] = kv
	if value == "deleted" {
		delete(next, name)
	}
	c.states = append(c.states, next)
}

func (c *cluster) do(step string) {
	name, value, _ := strings.Cut(step, "=")
	switch {
	case step == "backup":
		c.backup = new(*c)
	case step == "restore":
		c.forks = slices.Concat([]follow.Fork{
			{History: strconv.Itoa(c.backup.histories), Revision: c.backup.revision()}},
			c.backup.forks)
		c.histories++
		fallthrough
	case step == "copy": // of the files
		c.states, c.compacted = slices.Clone(c.backup.states), c.backup.compacted
	case step == "empty":
		c.states, c.compacted, c.forks = []keyspace{{}, {}}, 0, nil
		c.histories++
	case step == "bump":
		for range 20 {
			c.write("x", "", 0)
		}
	case step == "compact":
		c.compacted = c.revision()
	case step == "confirm":
		c.write("app/", "", 7)
	case step[0] == '-':
		c.write("app/"+step[1:], "deleted", 0)
	case step[0] == '~':
		c.write("app/"+name[1:], value, 7)
	default:
		c.write("app/"+name, value, 0)
	}
}

func (c *cluster) groups() []Group {
	g, keys := Group{Range: follow.Prefix("app/")}, c.states[c.revision()]
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		g.All = append(g.All, keys[name])
	}
	g.All = g.Of(g.All)
	g.Used = g.All
	return []Group{g}
}

func (c *cluster) past(_ follow.Range, revision int64) (created map[string]int64, err error) {
	if revision < c.compacted {
		revision, err = c.compacted, rpctypes.ErrCompacted
	}
	created = map[string]int64{}
	for name, kv := range c.states[revision] {
		created[name] = kv.CreateRevision
	}
	return created, err
}

// run checks at each step "read", and at the end. It returns the last loss.
func run(t *testing.T, script string, isEtcd bool) string {
	c := &cluster{states: []keyspace{{}, {}}, isEtcd: isEtcd}
	var o Origin
	var lost Loss
	for step := range strings.FieldsSeq(script + " read") {
		if step != "read" {
			c.do(step)
			continue
		}
		var err error
		o, lost, err = o.Check(c.groups(), c.present(), c.past)
		require.NoError(t, err)
	}
	var found []string
	for _, l := range lost {
		found = append(found,
			[...]string{"missing", "older", "returned"}[l.Kind]+" "+l.Name[len(l.Folder):])
	}
	return strings.Join(found, ", ")
}

func TestDeletedOrLost(t *testing.T) {
	const same = "as cairn"
	const digits, noTask = "1123456789012345678", "0000000000000000000"
	const one, two = "~web/a:1=a:1", "~web/b:1=b:1"
	for _, c := range []struct{ script, cairn, etcd string }{
		{"a=1 b=1 read -b a=2 c=1", "", same},
		{"a=1 b=1 read -a compact", "", same},
		{"a=1 b=1 read -b compact", "", "missing b"},
		{"a=1 read x=1 compact -a", "", same},

		{"a=1 backup b=1 read restore", "missing b", same},
		{"a=1 backup b=1 read restore bump", "missing b", same},
		{"a=1 backup b=1 read restore bump compact", "missing b", same},
		{"~a=1 backup ~b=1 read restore bump compact", "missing b", same},
		{"a=1 backup a=2 read restore bump compact", "older a", same},
		{"a=1 b=1 backup -b read restore bump compact", "returned b", same},
		{"a=1 backup a=2 a=1 b=1 -b read restore", "", same},
		{"a=1 b=1 read backup c=1 restore bump compact -b", "", same},

		// Somebody repairs, or changes, the restored cluster.
		{"a=1 backup a=2 b=1 read restore read a=3 b=2", "", same},
		{"a=1 backup a=2 b=1 read restore a=3 b=2", "", "older a, older b"},
		{"a=1 backup a=2 b=1 read restore read a=3", "missing b", same},
		{"a=1 b=1 backup a=2 read restore read a=2 -b", "", "missing b"},
		{"a=1 b=1 backup -b read restore read -b", "", same},
		{"a=1 backup a=2 b=1 read restore read confirm", "", same},
		{"a=1 backup b=1 read restore read bump compact", "missing b", same},
		{"a=1 confirm backup b=1 read restore", "missing b", same},
		{"a=1 backup b=1 read restore read confirm read backup c=1 read restore", "missing c", same},
		{"a=1 backup b=1 read restore read confirm restore", "missing b", same},
		{"a=1 backup b=1 read restore read confirm backup restore", "missing b", ""},

		{"a=1 b=1 read empty a=1 bump compact", "missing b", same},
		{"a=1 b=1 read empty read b=2 a=2", "", same},
		{"a=1 backup b=1 read copy read bump compact", "missing b", same},
		{"a=1 backup a=2 b=1 read copy bump", "older a, missing b", same},

		{"a=1 backup " + one + " read restore", "missing web/a:1", same},
		{"a=1 backup " + one + " read restore " + two, "", same},
		{"a=1 backup q/" + digits + "=1 read restore", "missing q/" + digits, same},
		{"q.taken/queue.taken/attempts/" + noTask + "=1 backup q/" + digits + "=1 read restore", "",
			same},
		{one + " backup -web/a:1 read restore", "", same},
	} {
		if c.etcd == same {
			c.etcd = c.cairn
		}
		if got := run(t, c.script, false); got != c.cairn {
			t.Errorf("cairn, %s: got %q, want %q", c.script, got, c.cairn)
		}
		if got := run(t, c.script, true); got != c.etcd {
			t.Errorf("etcd, %s: got %q, want %q", c.script, got, c.etcd)
		}
	}
}

func TestTheMessageNamesEachKindAndTheCommand(t *testing.T) {
	lost := Loss{{"app/a", Older, "app/"}, {"app/b", Missing, "app/"}, {"app/c", Returned, "app/"}}
	require.EqualError(t, lost, `the cluster lacks "app/b", and shows no deletion. `+
		`It has an older value of "app/a". It has the deleted "app/c" again. `+
		`It may be a restored, an emptied or a wrong one. `+
		`Write the keys, or confirm that they are right as they are: `+Confirm("app/").String())
}

// apply writes such a key for an empty list, and other tools for each folder.
func TestAnEmptyFolderKeyWithoutALeaseConfirmsNothing(t *testing.T) {
	for _, isEtcd := range []bool{false, true} {
		require.Equal(t, "missing b", run(t, "a=1 backup b=1 read restore read =", isEtcd))
	}
}
