package mixed

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func (x *mix) put(to int, key, value string) {
	x.t.Helper()
	_, err := pb.NewKVClient(x.conns[to]).Put(x.ctx(),
		&pb.PutRequest{Key: []byte(key), Value: []byte(value)})
	check(x.t, err)
}

// loseLastWrite stops an etcd, and takes the record of an acknowledged write out of its database.
func (x *mix) loseLastWrite(who int) {
	x.t.Helper()
	x.put(0, "owner", "alice")
	x.put(0, "owner", "bob")
	x.agree()
	check(x.t, x.members[who].Stop())

	db, err := bbolt.Open(filepath.Join(x.members[who].DataDir(), "member", "snap", "db"), 0, nil)
	check(x.t, err)
	check(x.t, db.Update(func(tx *bbolt.Tx) error {
		records := tx.Bucket([]byte("key"))
		last, _ := records.Cursor().Last()
		return records.Delete(last)
	}))
	check(x.t, db.Close())
}

func TestNoCommandPassesAnEtcdThatLacksTheLastWrite(t *testing.T) {
	t.Parallel()
	x := begin(t, nil, allEntries, etcdProgram, etcdProgram, etcdProgram)
	x.loseLastWrite(2)
	odd := x.members[2]
	check(t, odd.Start(x.ctx()))
	x.reconnect(2)
	x.lead(2)

	for _, flags := range []string{"--check", "",
		"--new a=http://127.0.0.1:1 --new b=http://127.0.0.1:2 --new c=http://127.0.0.1:3"} {
		require.Regexp(t, odd.Addr+" and .* have different revisions: 2 and 3. Do not go on",
			x.fails("migrate cluster "+flags, x.members...))
	}
	list, err := pb.NewClusterClient(x.conns[0]).MemberList(x.ctx(), &pb.MemberListRequest{})
	check(t, err)
	require.Len(t, list.Members, 3)

	const differs = `key "owner": other value`
	require.Contains(t, x.fails("ctl check --against "+odd.Addr, x.members[0]), differs)
	require.Contains(t, x.fails("ctl check --against "+x.members[0].Addr, odd), differs)
}

func TestACairnThatLacksTheLastWriteStaysOutOfService(t *testing.T) {
	tooLarge := []string{"--feature-gates", "InitialCorruptCheck=false"}
	for name, flags := range map[string][]string{
		"at its start": nil,
		"later":        append(tooLarge, "--compact-hash-check-time", "1s"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := begin(t, nil, allEntries, etcdProgram, etcdProgram, etcdProgram)
			x.lead(0)
			x.loseLastWrite(2)
			odd := x.members[2]
			odd.Args = append(odd.Args, flags...)
			x.awaitQuarantine(2)
			x.hasNoAlarm()

			// Without the others, only its disk can tell it.
			for _, m := range slices.Backward(x.members) {
				check(t, m.Stop())
			}
			check(t, odd.Spawn())
			// Only cairn's client gets a connection to a member that waits for its quorum.
			testtime.Until(t, "a response", func() bool {
				said := x.fails("ctl get owner --consistency s", odd)
				return strings.Contains(said, "corrupt cluster")
			})
		})
	}
}

// The cairn compares all the time, and its start is one more comparison.
func TestNoSoundMemberIsAccused(t *testing.T) {
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			etcd := etcdProgram
			if version != "3.7" {
				process.NeedMatrix(t)
				etcd = etcdOf(t, version)
			}
			x, r := begin(t, nil, allEntries, etcd, etcd, etcd), rand.New(rand.NewPCG(1, 1))
			x.write(r, 50, 0, 1, 2)
			if version == "3.7" {
				x.restoreRaised()
			}
			require.Regexp(t, proven, x.checkMove())

			cairns := []int{2}
			if version == "3.4" { // it cannot be in one cluster with a cairn
				cairns = []int{0, 1, 2}
			}
			for _, i := range cairns {
				x.members[i].Args = append(x.members[i].Args, checksOften(cairnProgram)...)
			}
			x.takeOver(cairns...)
			x.compareUnderWrites(r)
		})
	}
}

func (x *mix) compareUnderWrites(r *rand.Rand) {
	l := startLoad(x.t, "load", addresses(x.members))
	x.checkMove()
	l.stop()
	// real time: nothing may happen, however few comparisons a slow machine makes.
	for began := time.Now(); time.Since(began) < 5*time.Second; {
		x.write(r, 20, 0, 1, 2)
	}
	x.put(0, "last", "write")
	x.compactNow()
	time.Sleep(4 * time.Second) // real time: the same, at the revision of a compaction
	x.checkMove()

	x.hasNoAlarm()
	for _, m := range x.members {
		log, err := os.ReadFile(m.LogFile())
		check(x.t, err)
		require.NotRegexp(x.t, "hold different data|cannot be compared", string(log))
	}
}
