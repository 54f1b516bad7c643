package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
)

// Span is a part of a timeline that Verify has replayed.
type Span struct {
	From    Moment // of a base
	To      Moment
	Objects uint64
	// Compared is set if a base at To has the same state. The last span ends without one.
	Compared bool
}

// fingerprint has the checksums by which members compare their states.
type fingerprint struct {
	revision int64
	keys     uint32
	others   uint32
}

func (r *Reader) fingerprint() (fingerprint, error) {
	v, records := r.View(), r.engine.View()
	defer records.Release()
	keys, err := v.HashKV(records, 0)
	if err != nil {
		return fingerprint{}, err
	}
	if keys.Unsteady {
		keys.Hash = 0
	}
	others, err := v.Digest(v.Applied)
	return fingerprint{keys.Rev, keys.Hash, others}, err
}

// Verify replays a timeline from its second newest base, or from its first, to its end. It compares
// the state with each base on the way. Unless all is set, a bad object before the newest base is
// only a warning. The options must have no Engine.
func (a *Archive) Verify(
	ctx context.Context, t *Timeline, all bool, o Options, tell func(Span),
) error {
	bases := t.Bases
	if !all {
		bases = bases[max(len(bases)-2, 0):]
	}
	told := map[Moment]bool{} // the replays of two bases share an object
	o.onStepBack = func(from, to Moment) {
		if !told[to] {
			told[to] = true
			o.complete().Warn(fmt.Errorf("the clock of a leader was wrong: %s. Check the clocks "+
				"of the members, and restore the states near these with --at rev:N",
				describeStep(from, to)))
		}
	}
	for i := 1; i < len(t.Bases); i++ {
		if from, to := t.Bases[i-1].Moment, t.Bases[i].Moment; stepsBack(from, to) {
			o.onStepBack(from, to)
		}
	}
	var span Span
	var replayed fingerprint
	check := func(r *Reader, i int) (err error) {
		b, to := bases[i], At{}
		if span.Compared {
			if err := r.compare(b, replayed); err != nil {
				return err
			}
			tell(span)
		}
		if i+1 < len(bases) {
			to.Entry = bases[i+1].Moment.Index
		}
		if err := r.Advance(ctx, to, nil); err != nil {
			return err
		}
		if span = (Span{b.Moment, r.Moment(), r.next - b.Log, to.Entry > 0}); !span.Compared {
			tell(span)
			return nil
		}
		span.To = bases[i+1].Moment
		replayed, err = r.fingerprint()
		return err
	}
	var failed []error
	for i := 0; i < len(bases) && ctx.Err() == nil; i++ {
		r, err := a.openBase(ctx, t, bases[i:i+1], o)
		if err == nil {
			err = errors.Join(check(r, i), r.Close())
		}
		if err == nil {
			continue
		}
		span = Span{} // the next base may be good
		if isFault(err) && !all && i+1 < len(bases) {
			o.complete().Warn(err)
		} else {
			failed = append(failed, err)
		}
	}
	return cmp.Or(ctx.Err(), errors.Join(failed...), errors.Join(t.Faults...))
}

func (r *Reader) compare(b *Base, replayed fingerprint) error {
	stored, err := r.fingerprint()
	if err != nil || stored == replayed {
		return err
	}
	what := "keys"
	if stored.others != replayed.others {
		what = "leases, users, limits or v2 keys"
	}
	return fmt.Errorf("%s has other %s than the replay of the log before it: "+
		"look for a damaged member with \"cairn doctor\"", r.archive.URLOf(b.Name), what)
}
