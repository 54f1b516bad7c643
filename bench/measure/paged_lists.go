package measure

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/test/readforms"
)

// pagedLists are the lists of Kubernetes that no cache serves.
var pagedLists = []struct {
	prefix    string
	valueSize int
	page      int64
}{
	{"/registry/events", 1000, 500},
	{"/registry/small", 16, 250},
}

// pagedListRounds makes the processor time of a row long enough for the clock of the kernel.
const pagedListRounds = 5

func pagedListsScene(p *Plan) *scene {
	sc := &scene{prepare: func(ctx context.Context, s *subject) error {
		for _, l := range pagedLists {
			if err := s.loadSized(ctx, l.prefix, p.Space, l.valueSize); err != nil {
				return err
			}
		}
		return nil
	}}
	for _, l := range pagedLists {
		for _, form := range readforms.All {
			sc.rows = append(sc.rows, row{
				work: fmt.Sprintf("paged list: %d values of %d bytes, pages of %d, %s", p.Space,
					l.valueSize, l.page, form.Name),
				measure: pagedList(form, l.prefix, l.page)})
		}
	}
	return sc
}

func pagedList(form readforms.Form, prefix string, page int64) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		cs, err := s.dial(ctx, 1)
		if err != nil {
			return nil, err
		}
		defer func() { _ = cs.close() }()
		return s.timed(func() error {
			for range pagedListRounds {
				keys, err := readPages(ctx, pb.NewKVClient(cs[0]), form, prefix, page)
				if err != nil {
					return err
				}
				if keys != s.plan.Space {
					return fmt.Errorf("the list has %d keys of %d", keys, s.plan.Space)
				}
			}
			return nil
		})
	}
}

// readPages writes after the first page, so that all others are at a revision that has passed.
func readPages(ctx context.Context, kv pb.KVClient, form readforms.Form, prefix string,
	page int64) (keys int, err error) {
	q := &pb.RangeRequest{Limit: page}
	q.Key, q.RangeEnd = under(prefix)
	for {
		r, err := form.Read(ctx, kv, q)
		if err != nil {
			return keys, err
		}
		keys += len(r.Kvs)
		if !r.More {
			return keys, nil
		}
		if q.Revision == 0 {
			q.Revision = r.Header.Revision
			if _, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("/registry/other")}); err != nil {
				return keys, err
			}
		}
		q.Key = append(r.Kvs[len(r.Kvs)-1].Key, 0)
	}
}
