package queue

import (
	"context"
	"maps"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/paging"
)

// afterDigits sorts after the ID of each task.
const afterDigits = ":"

// idRange has the IDs from one up to another, without that one. An empty end means no end.
type idRange struct {
	from string
	to   string
}

var (
	allIDs  = idRange{}
	taskIDs = idRange{"0", afterDigits}
)

// get reads the keys that consist of a prefix and one of the IDs.
func (r idRange) get(prefix string, options ...client.OpOption) client.Op {
	end := prefix + r.to
	if r.to == "" {
		end = client.GetPrefixRangeEnd(prefix)
	}
	return client.OpGet(prefix+r.from, append(options, client.WithRange(end))...)
}

// page is a part of the keys below NAME/, with their claims and counters, at one revision.
type page struct {
	resp           *client.TxnResponse
	keys           []*mvccpb.KeyValue
	prefix         string
	claims         map[string]*mvccpb.KeyValue // by ID
	counters       map[string]*mvccpb.KeyValue // by ID
	claimsFromHere int                         // also those of later pages
	next           string                      // the ID at which the next page begins, or ""
	paused         bool
	unmarked       bool
}

// ownReads is the number of operations in the request for a page.
const ownReads = 5

// readPage reads the first keys of a range, and further ranges at the same revision. It limits
// claims and counters, too: after an outage, each task of a long queue has them.
func (q Queue) readPage(
	ctx context.Context, ids idRange, limit int, further ...client.Op,
) (*page, error) {
	prefixes := [...]string{q.taskKey(""), q.claimKey(""), q.counterKey("")}
	// The counters follow the claims below NAME.taken/. The range must not be empty.
	claimIDs := idRange{min(ids.from, afterDigits), afterDigits + "\x00"}
	resp, err := paging.Read(int64(limit), func(limit int64) (*client.TxnResponse, error) {
		first := client.WithLimit(limit)
		reads := []client.Op{ids.get(prefixes[0], first),
			claimIDs.get(prefixes[1], first, client.WithKeysOnly()), ids.get(prefixes[2], first),
			client.OpGet(q.pauseKey(), client.WithCountOnly()),
			client.OpGet(q.markKey(), client.WithCountOnly())}
		return q.Client.Txn(ctx).Then(append(reads, further...)...).Commit()
	})
	if err != nil {
		return nil, err
	}

	// The page ends where the first of the three reads has reached its limit.
	p := &page{resp: resp, prefix: prefixes[0], claimsFromHere: int(rangeAt(resp, 1).Count),
		paused: rangeAt(resp, 3).Count > 0, unmarked: rangeAt(resp, 4).Count == 0}
	for i, prefix := range prefixes {
		read := rangeAt(resp, i)
		if !read.More {
			continue
		}
		next := string(read.Kvs[len(read.Kvs)-1].Key[len(prefix):]) + "\x00"
		if p.next == "" || next < p.next {
			p.next = next
		}
	}
	p.keys = p.within(0, prefixes[0])
	p.claims = byID(p.within(1, prefixes[1]), prefixes[1])
	p.counters = byID(p.within(2, prefixes[2]), prefixes[2])
	return p, nil
}

// within returns the keys of one read that come before the next page.
func (p *page) within(read int, prefix string) []*mvccpb.KeyValue {
	kvs := rangeAt(p.resp, read).Kvs
	if p.next == "" {
		return kvs
	}
	end, _ := slices.BinarySearchFunc(kvs, prefix+p.next, compareKey)
	return kvs[:end]
}

// nextOwn is next, but after the tasks or claims of a queue a/b that lies among the keys of a.
func (p *page) nextOwn() string {
	last := strings.TrimSuffix(p.next, "\x00")
	if i := strings.LastIndexByte(last, '/'); i >= 0 && keylayout.IsTaskID(last[i+1:]) {
		return last[:i+1] + afterDigits
	}
	return p.next
}

// further returns the response to one of the further reads.
func (p *page) further(i int) *pb.RangeResponse { return rangeAt(p.resp, ownReads+i) }

// orphans returns the IDs of the counters whose tasks do not exist.
func (p *page) orphans() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.counters)), func(id string) bool {
		_, found := slices.BinarySearchFunc(p.keys, p.prefix+id, compareKey)
		return found
	})
}

func byID(kvs []*mvccpb.KeyValue, prefix string) map[string]*mvccpb.KeyValue {
	found := make(map[string]*mvccpb.KeyValue, len(kvs))
	for _, kv := range kvs {
		found[string(kv.Key[len(prefix):])] = kv
	}
	return found
}

func compareKey(kv *mvccpb.KeyValue, key string) int { return strings.Compare(string(kv.Key), key) }

func rangeAt(resp *client.TxnResponse, i int) *pb.RangeResponse {
	return resp.Responses[i].GetResponseRange()
}
