package mixed

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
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
