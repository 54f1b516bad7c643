package undo

import (
	"cmp"
	"context"
	"maps"
	"slices"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/programs/declared"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

const maxLeases = 100_000 // whose state a plan remembers

// Plan is the writes of one undo. Beyond a few MB, it keeps them in temporary files.
type Plan struct {
	Writes  *bulk.Plan
	Refused bulk.Spool // the keys that have changed between plan and write
	// Compared counts the selected keys of both moments. OnProgress, if set, gets each new count.
	Compared   int64
	OnProgress func(int64)
	// OnObject, if set, gets each object of Kubernetes that has passed the checks.
	OnObject func(kube.Root, kube.Key, bulk.Write)
	// Whole makes EachMissing report a key also if somebody has deleted it before its write.
	Whole bool
	// WideSource and Readable serve the search beyond the selection. By default, they are the
	// plan's source and Cluster.Access.
	WideSource Source
	Readable   *inspectpb.AccessAnswer

	cluster  Cluster
	source   Source
	choice   Choice
	onStep   func(Step) error
	expected bulk.Spool // the keys that the plan puts, with the sums of their values
	holders  holders
	surveyed *survey
	leased   leasedKeys
	queues   *declared.Judge
	written  map[string]bool    // the first keys of Writes
	alive    map[int64]bool     // by lease
	roots    map[kube.Root]bool // whether an API server has a prefix
	reviews  map[kube.Root]*Review
}

// NewPlan returns an empty plan. onStep gets the decision for each key that is not as it was.
func NewPlan(cluster Cluster, source Source, choice Choice, onStep func(Step) error) *Plan {
	p := &Plan{Writes: bulk.NewPlan(cluster.Client, cluster.Access, true),
		Refused: bulk.Spool{Order: bulk.ByKey}, expected: bulk.Spool{Order: bulk.ByKey},
		leased: leasedKeys{writes: bulk.Spool{Order: bulk.ByKey},
			newest: map[leasedPlace]int64{}},
		cluster: cluster, source: source, choice: choice, onStep: onStep,
		WideSource: source, Readable: cluster.Access, written: map[string]bool{},
		holders: holders{writes: bulk.Spool{Order: bulk.ByKey}, byKey: map[string]*holder{},
			restored: map[string]restoredValue{}},
		queues: declared.NewJudge(cluster.Client),
		alive:  map[int64]bool{}, roots: map[kube.Root]bool{}, reviews: map[kube.Root]*Review{}}
	p.Writes.Refused = &p.Refused
	return p
}

// Close removes the temporary files.
func (p *Plan) Close() {
	for _, r := range p.reviews {
		r.writes.Close()
	}
	p.Refused.Close()
	p.expected.Close()
	p.leased.writes.Close()
	p.holders.writes.Close()
	p.Writes.Close()
}

// Compare fills the plan. It writes nothing.
func (p *Plan) Compare(ctx context.Context) (err error) {
	consider := func(d difference) error { return p.consider(ctx, d) }
	present := func(r Range) bulk.KeyStream { return r.Read(ctx, p.cluster.Client) }
	if p.choice.Revisions != nil {
		err = eachReverted(ctx, p.source, present, p.choice, consider)
	} else {
		err = bulk.JoinKeys(p.source.Keys(ctx, p.choice.Range), present(p.choice.Range),
			func(old, now *client.KeyValue) error {
				return consider(difference{old: old, now: now})
			})
	}
	if err == nil && len(p.leased.newest) > 0 {
		err = p.judgeLeased(ctx)
	}
	if err == nil && len(p.holders.byKey) > 0 {
		err = p.judgeHolders(ctx)
	}
	if err != nil {
		return err
	}
	return p.JudgeObjects(ctx)
}

func (p *Plan) consider(ctx context.Context, d difference) error {
	p.Compared++
	if p.OnProgress != nil {
		p.OnProgress(p.Compared)
	}
	if d.isEmpty() {
		return nil
	}
	alive, err := p.leaseAlive(ctx, d.old.GetLease())
	if err != nil {
		return err
	}
	d.leaseEnded = !alive
	if p.choice.Preview != nil {
		seen, err := p.choice.Preview.Find(cmp.Or(d.old, d.now).Key)
		if err != nil {
			return err
		}
		d.changedLater = d.changedLater || ChangedSince(seen, d.now)
	}
	if layoutRoleOf(d.now) == keylayout.RoleTask {
		role, err := p.queues.RoleOf(ctx, d.now)
		if err != nil {
			return err
		}
		d.noTask = role != keylayout.RoleTask
	}
	s := p.choice.decide(d)
	keepsValue := s.Action == Reset && (s.Left == NotChosen || s.Left == ChangedLater)
	if s.Left != "" && !keepsValue {
		return p.onStep(s)
	}
	objects, err := p.reviewFor(ctx, s.Key, d.old.GetValue(), d.now.GetValue())
	switch {
	case err != nil:
		return err
	case keepsValue:
		if objects != nil {
			objects.Keep(d.old, d.now)
		}
		return p.onStep(s)
	case objects != nil:
		return objects.Add(s.write(), d.now)
	case s.Action == BringBack && mayBeLetGo(s.Old) && !p.choice.names(s.Key):
		return p.leased.add(s.write(), p.choice.Prefix)
	}
	if held, err := p.holdIfMoved(ctx, s); held || err != nil {
		return err
	}
	return p.add(s, s.write())
}

func (p *Plan) add(s Step, w bulk.Write) error {
	if err := p.onStep(s); err != nil {
		return err
	}
	if len(p.written) < maxWritten {
		p.written[w.Key] = true
	}
	if w.Delete {
		w.Value, w.Lease = "", 0
	} else if !w.MayEnd {
		put := bulk.Write{Key: w.Key, Lease: w.Lease, Created: w.Created, Sum: sumOf(w.Value)}
		if err := p.expected.Add(put); err != nil {
			return err
		}
	}
	return p.Writes.Add(w)
}

// JudgeObjects adds the objects of all reviews that pass the checks. Compare calls it. So does a
// caller that selects objects itself, and gives them to ReviewOf.
func (p *Plan) JudgeObjects(ctx context.Context) error {
	for _, root := range slices.Sorted(maps.Keys(p.reviews)) {
		err := p.reviews[root].judge(func(k kube.Key, w bulk.Write, passed bool) error {
			s, err := p.stepOf(ctx, w)
			if err != nil {
				return err
			}
			if !passed {
				s.Left = Harmful
				return p.onStep(s)
			}
			if p.OnObject != nil {
				p.OnObject(root, k, w)
			}
			return p.add(s, w)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// stepOf is the inverse of Step.write.
func (p *Plan) stepOf(ctx context.Context, w bulk.Write) (s Step, err error) {
	kv := &client.KeyValue{Key: []byte(w.Key), Value: []byte(w.Value), Lease: w.Lease,
		CreateRevision: w.Created}
	s = Step{Key: w.Key, Action: Reset, Old: kv, Lease: w.Lease}
	switch {
	case w.Delete:
		kv.ModRevision = w.Seen
		s.Action, s.Old, s.Now = Delete, nil, kv
	case w.Seen == 0:
		s.Action = BringBack
	case p.choice.Values:
		s.Now, err = GetOne(ctx, p.cluster.Client, w.Key)
	}
	return s, err
}

func (p *Plan) leaseAlive(ctx context.Context, id int64) (bool, error) {
	if alive, known := p.alive[id]; known || id == 0 {
		return alive || id == 0, nil
	}
	alive, err := p.cluster.LeaseAlive(ctx, id)
	if err != nil {
		return false, err
	}
	if len(p.alive) == maxLeases {
		clear(p.alive)
	}
	p.alive[id] = alive
	return alive, nil
}

// Apply sends the writes. Each one checks that its key is as the plan has seen it. They are one
// change, or a part of the one that the context names.
func (p *Plan) Apply(ctx context.Context) (bulk.Outcome, error) {
	ctx = changemark.Begin(ctx, changemark.Undo)
	for _, r := range p.reviews {
		if err := r.reserveNodePorts(ctx); err != nil {
			return bulk.Outcome{}, bulk.NothingWritten(err)
		}
	}
	return p.Writes.Run(ctx)
}

// EachMissing calls a function for the restored keys that present lacks. Other programs may have
// reacted to them.
func (p *Plan) EachMissing(
	ctx context.Context, done bulk.Outcome, present bulk.KeyStream, each func(key string),
) error {
	clear(p.alive)
	wanted := bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		return bulk.JoinKeys(p.expected.Keys(), p.Refused.Keys(),
			func(kv, lost *client.KeyValue) error {
				if kv == nil || lost != nil && !p.Whole {
					return nil
				}
				return each(kv)
			})
	})
	return bulk.JoinKeys(wanted, present, func(want, now *client.KeyValue) error {
		if want == nil || now != nil && !kube.Decode(now.Value).Deleting ||
			want.Lease != 0 && done.Denied > 0 {
			return nil
		}
		alive, err := p.leaseAlive(ctx, want.Lease)
		if alive {
			each(string(want.Key))
		}
		return err
	})
}
