package auth

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// rig is a table in an engine in memory. It is opened again at times.
type rig struct {
	t   *testing.T
	eng *mem.Engine
	*Table
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, eng: mem.New()}
	r.reopen()
	require.NoError(t, r.do(func(b engine.Batch) error { r.Initialise(b); return nil }))
	return r
}

func (r *rig) reopen() {
	t, err := Open(r.eng)
	require.NoError(r.t, err)
	r.Table = t
}

func (r *rig) do(f func(b engine.Batch) error) error {
	b := r.eng.NewBatch()
	err := f(b)
	require.NoError(r.t, r.eng.Commit(b))
	return err
}

// run executes one line: an operation and its arguments.
func (r *rig) run(line string) error {
	w := append(strings.Fields(line), "", "", "", "")
	arg := func(s string) string { return strings.NewReplacer("-", "", "0", "\x00").Replace(s) }
	return r.do(func(b engine.Batch) error {
		switch w[0] {
		case "enable":
			return r.Enable(b)
		case "disable":
			r.Disable(b)
			return nil
		case "user":
			return r.AddUser(b, User{Name: arg(w[1]), Hash: []byte("h"),
				NoPassword: w[2] == "nopassword"})
		case "deluser":
			return r.DeleteUser(b, w[1])
		case "password":
			return r.ChangePassword(b, w[1], []byte(w[2]))
		case "grant":
			return r.GrantRole(b, w[1], w[2])
		case "revoke":
			return r.RevokeRole(b, w[1], w[2])
		case "role":
			return r.AddRole(b, arg(w[1]))
		case "delrole":
			return r.DeleteRole(b, w[1])
		case "allow":
			kinds := map[string]authpb.Permission_Type{"r": authpb.READ, "w": authpb.WRITE,
				"rw": authpb.READWRITE}
			return r.Grant(b, w[1], &Permission{kinds[w[2]], []byte(arg(w[3])), []byte(arg(w[4]))})
		case "forbid":
			return r.Ungrant(b, w[1], []byte(arg(w[2])), []byte(arg(w[3])))
		}
		panic(line)
	})
}

func TestRules(t *testing.T) {
	r := newRig(t)
	for _, c := range []struct {
		line string
		want error
		bump uint64 // of the revision
	}{
		{"enable", wire.ErrRootUserNotExist, 0},
		{"user -", wire.ErrUserEmpty, 0},
		{"user root", nil, 1},
		{"user root", wire.ErrUserAlreadyExist, 0},
		{"enable", wire.ErrRootRoleNotExist, 0},
		{"grant nobody root", wire.ErrUserNotFound, 0},
		{"grant root none", wire.ErrRoleNotFound, 0},
		{"grant root root", nil, 1}, // the role root need not exist
		{"grant root root", nil, 0},
		{"enable", nil, 0},
		{"enable", nil, 0},
		{"deluser root", wire.ErrInvalidAuthMgmt, 0},
		{"revoke root root", wire.ErrInvalidAuthMgmt, 0},
		{"delrole root", wire.ErrInvalidAuthMgmt, 0},
		{"deluser none", wire.ErrUserNotFound, 0},
		{"role -", wire.ErrRoleEmpty, 0},
		{"role r", nil, 1},
		{"role r", wire.ErrRoleAlreadyExist, 0},
		{"delrole none", wire.ErrRoleNotFound, 0},
		{"user ann nopassword", nil, 1},
		{"password ann x", nil, 1},
		{"password none x", wire.ErrUserNotFound, 0},
		{"grant ann r", nil, 1},
		{"revoke ann root", wire.ErrRoleNotGranted, 0},
		{"revoke none r", wire.ErrUserNotFound, 0},
		{"allow none r a", wire.ErrRoleNotFound, 0},
		{"allow r r -", wire.ErrInvalidAuthMgmt, 0},
		{"allow r r b a", wire.ErrInvalidAuthMgmt, 0},
		{"allow r r b b", wire.ErrInvalidAuthMgmt, 0},
		{"allow r r b 0", nil, 1},
		{"allow r r a b", nil, 1},
		{"allow r rw a b", nil, 1},
		{"forbid none a", wire.ErrRoleNotFound, 0},
		{"forbid r a", wire.ErrPermissionNotGranted, 0},
		{"forbid r a b", nil, 1},
		{"delrole r", nil, 1},
		{"disable", nil, 1},
		{"disable", nil, 0},
		{"deluser root", nil, 1},
	} {
		before := r.View().Revision
		require.ErrorIs(t, r.run(c.line), c.want, c.line)
		require.Equal(t, before+c.bump, r.View().Revision, c.line)
		v := r.View()
		r.reopen()
		require.Equal(t, fmt.Sprint(v.Enabled, v.Revision, v.Users(), v.Roles()),
			fmt.Sprint(r.View().Enabled, r.View().Revision, r.View().Users(), r.View().Roles()))
	}
	ann, ok := r.View().User("ann")
	require.True(t, ok)
	require.Empty(t, ann.Hash, "a user without a password keeps none")
	require.Empty(t, ann.Roles, "the role is gone from all users")
	require.ErrorIs(t, r.do(func(b engine.Batch) error {
		return r.Grant(b, "r", nil)
	}), wire.ErrPermissionNotGiven)
}

// TestPermissions checks the rules of v3-grpc.md section 15.4.
func TestPermissions(t *testing.T) {
	r := newRig(t)
	for _, line := range []string{"user root", "grant root root", "enable", "role r1", "role r2",
		"role all", "user ann", "user eve", "user max",
		"grant ann r1", "grant ann r2", "grant max all",
		"allow r1 r a c", "allow r2 r c e", "allow r1 w k", "allow r2 rw m n", "allow r2 r x 0",
		"allow all rw 0 0"} {
		require.NoError(t, r.run(line), line)
	}
	now := r.View().Revision
	for _, c := range []struct {
		who, need string // kind, key, end
		want      error
	}{
		{"-", "r a", wire.ErrUserEmpty},
		{"none", "r a", wire.ErrPermissionDenied},
		{"eve", "r a", wire.ErrPermissionDenied},
		{"root", "w 0 0", nil},
		{"max", "w 0 0", nil},
		{"max", "r zz 0", nil},
		{"ann", "r a", nil},
		{"ann", "w a", wire.ErrPermissionDenied},
		{"ann", "r bzz", nil},
		{"ann", "r c", nil},
		{"ann", "r e", wire.ErrPermissionDenied},
		{"ann", "r a e", nil}, // the permissions of two roles together
		{"ann", "r a f", wire.ErrPermissionDenied},
		{"ann", "r a 0", wire.ErrPermissionDenied},
		{"ann", "r 0 b", wire.ErrPermissionDenied},
		{"ann", "w k", nil},
		// permission to write does not include permission to read
		{"ann", "r k", wire.ErrPermissionDenied},
		{"ann", "w ka", wire.ErrPermissionDenied},
		{"ann", "w k l", wire.ErrPermissionDenied},
		{"ann", "w m n", nil},
		{"ann", "r m n", nil},
		{"ann", "r x 0", nil},
		{"ann", "r y", nil},
		{"ann", "w y", wire.ErrPermissionDenied},
		{"ann", "r w 0", wire.ErrPermissionDenied},
		{"ann", "r b a", nil}, // for an empty range, the first key counts
		{"ann", "r f a", wire.ErrPermissionDenied},
	} {
		w := append(strings.Fields(c.need), "")
		arg := func(s string) []byte { return []byte(strings.ReplaceAll(s, "0", "\x00")) }
		id := Identity{strings.TrimPrefix(c.who, "-"), now}
		n := Need{Range: wire.ParseRange(arg(w[1]), arg(w[2])), Write: w[0] == "w"}
		require.ErrorIs(t, r.View().Allow(id, n), c.want, "%s %s", c.who, c.need)
	}
	a := wire.One("a")
	require.ErrorIs(t, r.View().Allow(Identity{"ann", now - 1}, Read(a)), wire.ErrAuthOldRevision)
	require.ErrorIs(t, r.View().Allow(Identity{"root", now - 1}, Read(a)), wire.ErrAuthOldRevision)
	require.NoError(t, r.View().Allow(Member, Read(a), Write(wire.Range{Lo: "\x00"})))
	require.ErrorIs(t, r.View().Allow(Identity{"ann", now}, Read(a), Write(a)),
		wire.ErrPermissionDenied, "all needs count")

	require.NoError(t, r.View().Admin(Identity{"root", 0}), "however old")
	require.ErrorIs(t, r.View().Admin(Identity{"ann", now}), wire.ErrPermissionDenied)
	require.ErrorIs(t, r.View().Admin(Identity{"none", now}), wire.ErrUserNotFound)
	require.ErrorIs(t, r.View().Admin(Identity{}), wire.ErrUserEmpty)
	require.ErrorIs(t, r.View().Known(Identity{}), wire.ErrUserEmpty)
	require.ErrorIs(t, r.View().Known(Identity{User: "ghost"}), wire.ErrPermissionDenied)
	require.NoError(t, r.run("disable"))
	require.NoError(t, r.View().Allow(Identity{}, Write(a)))
	require.NoError(t, r.View().Admin(Identity{}))
	require.NoError(t, r.View().Known(Identity{}))
}

// TestCoverAgainstAModel compares merged permissions with a check of every single key.
func TestCoverAgainstAModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	key := func() string { return string(rune('a' + rng.IntN(8))) }
	for range 3000 {
		var held []*Role
		var all []wire.Range
		for range 1 + rng.IntN(3) {
			var perms []Permission
			for range rng.IntN(4) {
				lo, hi := key(), key()
				if rng.IntN(6) == 0 {
					hi = "\x00"
				}
				if validRange([]byte(lo), []byte(hi)) {
					perms = append(perms, Permission{authpb.READ, []byte(lo), []byte(hi)})
					all = append(all, wire.ParseRange([]byte(lo), []byte(hi)))
				}
			}
			held = append(held, newRole("r", perms))
		}
		r := wire.ParseRange([]byte(key()), []byte(key()))
		if rng.IntN(6) == 0 {
			r.Hi = ""
		}
		want := true
		// Permissions begin and end at letters, so one key between two letters stands for all.
		for c := 'a' - 1; c <= 'i'; c++ {
			for _, k := range []string{string(c), string(c) + "x"} {
				if !r.Contains(k) && !(r.Empty() && k == r.Lo) {
					continue
				}
				in := false
				for _, p := range all {
					in = in || p.Contains(k)
				}
				want = want && in
			}
		}
		require.Equal(t, want, covered(held, Read(r)), "%v of %v", r, all)
	}
}

// TestRanges compares the ranges of a user, and the permission for each key, with Allow.
func TestRanges(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	r := newRig(t)
	for _, line := range []string{"user root", "grant root root", "user ann", "role r", "role s",
		"grant ann r", "grant ann s", "enable"} {
		require.NoError(t, r.run(line))
	}
	for range 200 {
		lo, hi := 'a'+rng.IntN(8), 'a'+rng.IntN(8)
		role, kind := []string{"r", "s"}[rng.IntN(2)], []string{"r", "w", "rw"}[rng.IntN(3)]
		switch rng.IntN(3) {
		case 0:
			_ = r.run(fmt.Sprintf("forbid %s %c %c", role, lo, hi))
		case 1:
			require.NoError(t, r.run(fmt.Sprintf("allow %s %s %c", role, kind, lo)))
		case 2:
			_ = r.run(fmt.Sprintf("allow %s %s %c %c", role, kind, lo, hi)) // may be empty
		}
		v := r.View()
		id := Identity{User: "ann", Revision: v.Revision}
		for _, write := range []bool{false, true} {
			all, err := v.Ranges(id, write)
			require.NoError(t, err)
			for c := 'a'; c <= 'i'; c++ {
				need := Need{Range: wire.One(string(c)), Write: write}
				inside := slices.ContainsFunc(all, func(r wire.Range) bool {
					return r.Contains(string(c))
				})
				require.Equal(t, v.Allow(id, need) == nil, inside)
				role, p, ok := v.GrantOf(id, need)
				require.Equal(t, inside, ok)
				if ok {
					require.Contains(t, []string{"r", "s"}, role)
					require.True(t, wire.ParseRange(p.Key, p.End).Contains(string(c)))
				}
			}
		}
	}
	v := r.View()
	all, err := v.Ranges(Identity{User: Root, Revision: v.Revision}, true)
	require.NoError(t, err)
	require.Equal(t, []wire.Range{{}}, all)
	_, err = v.Ranges(Identity{}, false)
	require.Equal(t, wire.ErrUserEmpty, err)
}

// A lease may have a million keys. A put looks at one of them for each permission.
func TestNeedForManyKeys(t *testing.T) {
	r := newRig(t)
	for _, line := range []string{"user root", "grant root root", "user ann", "role r",
		"grant ann r", "allow r w a c", "allow r w e g", "enable"} {
		require.NoError(t, r.run(line))
	}
	v := r.View()
	ann := Identity{User: "ann", Revision: v.Revision}
	var visited []string
	need := func(write bool, keys ...string) Need {
		visited = nil
		return Need{Write: write, Keys: func(from string) (string, bool) {
			i, _ := slices.BinarySearch(keys, from)
			if i == len(keys) {
				return "", false
			}
			visited = append(visited, keys[i])
			return keys[i], true
		}}
	}
	require.NoError(t, v.Allow(ann, need(true, "a", "aa", "b", "e", "f")))
	require.Equal(t, []string{"a", "e"}, visited)
	for _, keys := range [][]string{{"a", "c"}, {"a", "b", "d", "e"}, {"0", "a"}, {"f", "g"}} {
		require.Equal(t, wire.ErrPermissionDenied, v.Allow(ann, need(true, keys...)), keys)
	}
	require.Equal(t, wire.ErrPermissionDenied, v.Allow(ann, need(false, "a")))
	require.NoError(t, v.Allow(Identity{User: Root, Revision: v.Revision}, need(true, "a")))
	require.Empty(t, visited)
}

func TestTheTableKnowsThatItWasTurnedOff(t *testing.T) {
	r := newRig(t)
	after := func(step func(engine.Batch), want bool) {
		t.Helper()
		require.NoError(t, r.do(func(b engine.Batch) error { step(b); return nil }))
		require.Equal(t, want, r.View().TurnedOff)
		r.reopen()
		require.Equal(t, want, r.View().TurnedOff)
	}
	enable := func(b engine.Batch) { require.NoError(t, r.Enable(b)) }
	disable := func(b engine.Batch) { r.Disable(b) }
	found := func(b engine.Batch) { r.Found(b) }

	after(disable, false)
	after(func(b engine.Batch) {
		require.NoError(t, r.AddUser(b, User{Name: Root}))
		require.NoError(t, r.GrantRole(b, Root, Root))
	}, false)
	after(enable, false)
	after(found, false)
	require.True(t, r.Enabled())
	after(disable, true)
	after(found, false)
}
