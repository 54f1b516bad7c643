package undo

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
)

// player gives requests to a finder, from revision 10 on. A key exists unless its name has "new".
type player struct {
	finder   RunFinder
	revision int64
	now      time.Time
	user     string
	marks    map[string]*Mark
	mark     *Mark // of the present request
	users    map[int64]string
	expired  map[int64]bool
	keys     map[string]*client.KeyValue // nil for a deleted key
}

// play reads one request from each word: "=a" puts a key, "-a" deletes it, and "!a" lets it
// expire. A comma joins the changes of a txn, and "=a*3" stands for the keys a0 to a2. A key with
// "ttl" or "taken" has a lease. "@ann" changes the user, and "3s" is a pause. "load:=a"
// has the mark of a load.
func play(script string) *RunFinder {
	p := &player{revision: 9, now: time.Unix(1e9, 0), users: map[int64]string{},
		marks: map[string]*Mark{}, expired: map[int64]bool{}, keys: map[string]*client.KeyValue{}}
	p.finder = RunFinder{SeesPuts: true,
		Author:     func(revision int64, _ string, _ bool) string { return p.users[revision] },
		WasDeleted: func(revision int64, _ string) bool { return !p.expired[revision] }}
	for word := range strings.FieldsSeq(script) {
		if pause, err := time.ParseDuration(word); err == nil {
			p.now = p.now.Add(pause)
		} else if word[0] == '@' {
			p.user = word[1:]
		} else {
			p.request(word)
		}
	}
	return &p.finder
}

func (p *player) request(word string) {
	p.revision++
	p.mark = nil
	if command, rest, isMarked := strings.Cut(word, ":"); isMarked {
		if p.marks[command] == nil || command == "del" {
			p.marks[command] = &Mark{First: p.revision, Command: command}
		}
		word, p.mark = rest, p.marks[command]
		p.mark.Revisions.Add(p.revision, p.revision)
	}
	p.users[p.revision], p.expired[p.revision] = p.user, word[0] == '!'
	for change := range strings.SplitSeq(word, ",") {
		key, times, many := strings.Cut(change[1:], "*")
		if !many {
			p.change(key, change[0] != '=')
		}
		n, _ := strconv.Atoi(times) // 0 for a single key
		for i := range n {
			p.change(fmt.Sprint(key, i), change[0] != '=')
		}
	}
}

func (p *player) change(key string, deleted bool) {
	var lease int64
	if strings.Contains(key, "ttl") || strings.Contains(key, "taken") {
		lease = 7
	}
	old, known := p.keys[key]
	if !known && !strings.Contains(key, "new") {
		old = &client.KeyValue{Key: []byte(key), CreateRevision: 2, ModRevision: 2, Version: 1,
			Lease: lease}
	}
	kv := &client.KeyValue{Key: []byte(key), ModRevision: p.revision}
	p.keys[key] = nil
	if !deleted {
		kv.Value = fmt.Appendf(nil, `{"holder":"a/job/%d"}`, p.revision)
		kv.Version, kv.CreateRevision, kv.Lease = old.GetVersion()+1, p.revision, lease
		if old != nil {
			kv.CreateRevision = old.CreateRevision
		}
		p.keys[key] = kv
	}
	p.finder.Add(Change{Revision: p.revision, Time: p.now, Kv: kv, Previous: old, Deleted: deleted,
		Mark: p.mark})
}

// rowsOf writes each edit as its revisions, and its added, changed and deleted keys.
func rowsOf(edits []Edit) string {
	var rows []string
	for _, e := range edits {
		row := e.Revisions.String()
		for kind, sign := range [...]string{Deletion: "-", Overwrite: "~", Creation: "+"} {
			if n := e.Counts[kind]; n > 0 {
				row += fmt.Sprint(" ", sign, n)
			}
		}
		if e.Leased {
			row += " leased"
		}
		rows = append(rows, strings.TrimSpace(row+" "+e.User))
	}
	return strings.Join(rows, "; ")
}

func TestEdits(t *testing.T) {
	const task = "1799155200418230114"
	for _, c := range []struct{ name, script, want string }{
		{"a mixed txn", "=a/x*3,=a/new*2,-a/y", "10 -1 ~3 +2"},
		{"two applies", "=a/x*2 3s =a/y*2", "11 ~2; 10 ~2"},
		{"two applies at once", "=a/x*2 =a/y*2", "11 ~2; 10 ~2"},
		{"two applies of one key each", "=a/x 2s =a/y", "11 ~1; 10 ~1"},
		{"two deletions", "-a/x 2s -a/y", "11 -1; 10 -1"},
		{"a put beside an apply", "=a/w =a/x*2 3s =a/y*2 =a/z", "13 ~1; 12 ~2; 11 ~2; 10 ~1"},
		{"a put after a large apply", "=a/x*200 =a/y", "11 ~1; 10 ~200"},
		{"a loop of puts", "=a/x =a/new =a/y", "12 ~1; 11 +1; 10 ~1"},
		{"deletions of two users", "@ann -a/x @bob -a/y @ann -a/z", "10,12 -2 ann; 11 -1 bob"},
		{"deletions in two folders", "-a/x -b/x -a/y", "10,12 -2; 11 -1"},
		{"two runs of del", "del:-a/x del:-a/y", "11 -1; 10 -1"},
		{"a deletion after a move", "=b/new,-a/x -a/y", "11 -1; 10 -1 +1"},
		{"a loop of deletions", "-a/x 1s -a/y/*3 1s -a/z", "10-12 -5"},
		{"a put and a deletion", "=a/x -a/y", "11 -1; 10 ~1"},
		{"a correction", "=a/new =a/new", "11 ~1; 10 +1"},
		{"full requests without a mark", "=a/new*128 =a/newb*128", "11 +128; 10 +128"},
		{"a slow load", "load:=a/new*128 9m load:=b/new*3 9m load:=c/new", "10-12 +132"},
		{"a program beside a move", "move:=b/new*60,-a/x*60 =b/newb move:=b/new,-a/y =b/newc",
			"13 +1; 10,12 -61 +61; 11 +1"},
		{"an apply in parts", "apply:=a/x*900 -a/w apply:-a/y*700 -a/z", "11,13 -2; 10,12 -700 ~900"},
		{"two changes at once", "apply:=a/x load:=a/y apply:=a/z", "10,12 ~2; 11 ~1"},
		{"a deletion and its undo", "-a/x*128 =a/x*128", "11 +128; 10 -128"},
		{"a load and its undo", "=a/new*128 -a/new*128", "11 -128; 10 +128"},
		{"a registration", "=a/x =a/newttl =a/newttl !a/newttl", "10 ~1"},
		{"a job", "=a/x 9s =a/job.last-run", "10 ~1"},
		{"the record of an instance", "=.cairn/instances/a/b -.cairn/instances/a/b", ""},
		{"a new task", "=a/new/" + task, ""},
		{"a finished task", "-a/q/" + task + ",-a/q.taken/" + task, ""},
		{"a task is set aside", "-a/q/" + task + ",=a/new.failed/" + task, ""},
		{"a deleted task", "-a/q/" + task, "10 -1"},
		{"a key with a TTL", "=a/x -a/ttl", "11 -1 leased; 10 ~1"},
	} {
		require.Equal(t, c.want, rowsOf(play(c.script).Edits(10)), c.name)
	}
}

func TestTheNewestEditIsOffered(t *testing.T) {
	for script, want := range map[string]string{
		"-a/password 9s =a/x": "11 ~1", "=a/x 9s =a/new": "11 +1", "-a/ttl": "10 -1 leased",
		"-a/password 9s =a/x 9s =a/x 9s =a/x": "13 ~1",
		"-a/x -a/ttl":                         "10 -1", // its owner may have let it go

		// A program writes a deleted key again.
		"-a/x*3 =a/x0":                  "10 -3",
		"-a/x*3 =a/x0 9s =a/x0 =a/x1":   "10 -3",
		"-a/x -a/y =a/x":                "10-11 -2",
		"-a/x*2 =a/x0 9s =a/x1":         "12 +1", // no key is missing
		"-a/x*3 =a/x*2":                 "11 +2", // a person has applied fewer keys
		"-a/x*3 =a/y 9s =a/x0 9s =a/x0": "13 ~1",
		"-a/x*3 =a/new 9s =a/x0":        "12 +1",
		"-a/y 9s -a/x*3 =a/y":           "12 +1",
		"-a/x*3,=a/y =a/x0":             "11 +1",
	} {
		e, found := Offered(play(script).Edits(1))
		require.True(t, found, script)
		require.Equal(t, want, rowsOf([]Edit{e}), script)
	}
	_, found := Offered(play("!a/ttl").Edits(1))
	require.False(t, found)
}

func TestProgramsDoNotBuryAnEdit(t *testing.T) {
	var script strings.Builder
	script.WriteString("=a/x*2 -a/y*3 9s ")
	for i := range 500 {
		fmt.Fprintf(&script, "=a/counter -a/q/%019d -a/ttl%[1]d 2s ", i)
	}
	f := play(script.String())
	f.Fold = true
	edits := f.Edits(10)
	require.Len(t, edits, maxLeasedEdits+4)
	require.Equal(t, "11 -3; 10 ~2", rowsOf(edits[len(edits)-2:]))
}

func TestNewKeysOfAProgramDoNotBuryALoad(t *testing.T) {
	edits := play("load:=a/new*3 =a/newa =a/newb =a/newc").Edits(1)
	require.Equal(t, "13 +1; 10 +3", rowsOf(edits))
}

func TestARunOfDeletionsOnlyBringsKeysBack(t *testing.T) {
	f := play("-a/w =b/new,-a/x apply:=a/y apply:-a/z -a/v")
	var got []string
	for _, run := range f.Runs(Deletion, 10) {
		got = append(got, run.Revisions.String())
	}
	require.Equal(t, []string{"10,14", "12-13", "11"}, got)
}

func TestAnEditNamesItsRevisions(t *testing.T) {
	e := play("=a/b/x,-a/c/y 3s -a/x -a/y*2").Edits(10)
	require.Equal(t, []Part{{12, "a/y", Counts{Deletion: 2}}, {11, "a/x", Counts{Deletion: 1}}},
		e[0].Parts)
	require.Equal(t, "a/", e[1].Prefix)
}

func TestEditsWithoutTimesStayApart(t *testing.T) {
	var f RunFinder
	for i := range int64(3) {
		f.Add(Change{Revision: 2 + i, Kv: &client.KeyValue{Key: fmt.Append(nil, i)}, Deleted: true})
	}
	require.Equal(t, "4 -1; 3 -1; 2 -1", rowsOf(f.Edits(10)))
}

func BenchmarkEdits(b *testing.B) {
	for _, revisions := range []int{10_000, 100_000} {
		var script strings.Builder
		for i := range revisions / 4 { // a loop, a counter, a txn, and many folders at once
			fmt.Fprintf(&script, "-a/%d =a/counter =b/x*2 =%[1]d/new 10ms ", i)
		}
		b.Run(fmt.Sprint(revisions), func(b *testing.B) {
			for b.Loop() {
				f := play(script.String())
				f.Fold = true
				require.NotEmpty(b, f.Edits(20))
			}
		})
	}
}

// The edits of Kubernetes are such runs, which have counted their keys already.
func TestAnEditFromARunCountsEachKeyOnce(t *testing.T) {
	f := play("-a/x -a/y*2")
	e := f.editOf(f.wantedGroups(Deletion)[0])
	require.EqualValues(t, 3, e.Keys)
	require.True(t, e.OnlyDeletes())
}
