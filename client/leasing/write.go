package leasing

import (
	"context"
	"errors"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/client"
)

// span is a key that an operation writes, or a range of keys.
type span struct {
	key string
	end string
}

// written returns what an operation may write.
func written(op client.Op) (spans []span) {
	if op.IsTxn() {
		_, then, otherwise := op.Txn()
		for _, inner := range slices.Concat(then, otherwise) {
			spans = append(spans, written(inner)...)
		}
		return spans
	}
	if op.IsGet() {
		return nil
	}
	return []span{{string(op.KeyBytes()), string(op.RangeBytes())}}
}

func (s span) has(key string) bool {
	switch s.end {
	case "":
		return key == s.key
	case "\x00":
		return key >= s.key
	}
	return key >= s.key && key < s.end
}

// write carries out an operation when nobody else owns a key that it writes.
func (k *kv) write(ctx context.Context, op client.Op) (client.OpResponse, error) {
	spans := written(op)
	for {
		guards, done := k.begin(spans)
		r, err := client.Guarded(k.KV, guards...).Do(ctx, op)
		done(op, r, err)
		if !errors.Is(err, client.ErrGuard) {
			return r, err
		}
		resp, err := k.KV.Txn(ctx).Then(k.owners(spans)...).Commit()
		if err != nil {
			return r, err
		}
		for _, other := range resp.Responses {
			for _, kv := range other.GetResponseRange().GetKvs() {
				if err := k.claim(ctx, kv); err != nil {
					return r, err
				}
			}
		}
	}
}

// begin marks the keys of this client that are about to be written, so that no read gets an old
// value from memory. It returns the comparisons that hold while nobody else owns a key. Ranges have
// no keys of this client: it gives them up. done ends the write with its result.
func (k *kv) begin(
	spans []span,
) (guards []client.Cmp, done func(client.Op, client.OpResponse, error)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	marked := map[string]*entry{}
	before := map[string]entry{}
	for _, s := range spans {
		if s.end != "" {
			end := k.prefix + s.end
			if s.end == "\x00" {
				end = client.GetPrefixRangeEnd(k.prefix)
			}
			guards = append(guards,
				client.Compare(client.CreateRevision(k.prefix+s.key), "=", 0).WithRange(end))
			continue
		}
		rev := int64(0)
		if e := k.owned[s.key]; e != nil && k.session != nil {
			rev = e.rev
		}
		guards = append(guards, client.Compare(client.CreateRevision(k.prefix+s.key), "=", rev))
	}
	for key, e := range k.owned {
		if slices.ContainsFunc(spans, func(s span) bool { return s.has(key) }) {
			before[key] = *e
			e.writers++
			e.writes++
			e.value = nil
			marked[key] = e
		}
	}
	return guards, func(op client.Op, resp client.OpResponse, err error) {
		k.mu.Lock()
		for key, e := range marked {
			e.writers--
			e.value = nil
			// The order of two writes at once is known only to the server.
			if old := before[key]; err == nil && old.value != nil && e.writes == old.writes+1 {
				k.keep(e, afterWrite(key, old.value, op, resp))
			}
		}
		k.mu.Unlock()
		// The write may still come: without the ownership key, its guard refuses it.
		if client.OutcomeUnknown(err) {
			for key := range marked {
				k.give(key)
			}
		}
	}
}

// owners returns the operations that read who owns the keys.
func (k *kv) owners(spans []span) (ops []client.Op) {
	for _, s := range spans {
		switch s.end {
		case "":
			ops = append(ops, client.OpGet(k.prefix+s.key))
		case "\x00":
			ops = append(ops, client.OpGet(k.prefix+s.key,
				client.WithRange(client.GetPrefixRangeEnd(k.prefix))))
		default:
			ops = append(ops, client.OpGet(k.prefix+s.key, client.WithRange(k.prefix+s.end)))
		}
	}
	return ops
}

// claim asks the owner of a key for it, and waits until the key is free.
func (k *kv) claim(ctx context.Context, owner *mvccpb.KeyValue) error {
	name := string(owner.Key)
	k.mu.Lock()
	e := k.owned[name[len(k.prefix):]]
	ours := e != nil && e.rev == owner.CreateRevision
	k.mu.Unlock()
	if ours {
		k.give(name[len(k.prefix):])
	}
	resp, err := k.KV.Txn(ctx).
		If(client.Compare(client.CreateRevision(name), "=", owner.CreateRevision)).
		Then(client.OpPut(name, revoke, client.WithIgnoreLease())).Commit()
	if err != nil || !resp.Succeeded {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for resp := range k.c.Watch(ctx, name, client.WithRev(resp.Header.Revision+1),
		client.WithFilterPut()) {
		if err := resp.Err(); err != nil || len(resp.Events) > 0 {
			return nil // free, or compacted: write tries again
		}
	}
	return ctx.Err()
}
