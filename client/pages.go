package client

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"iter"
	"math"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire/paging"
)

const (
	lastKeySuffix = "\x00" // makes the next key after one
	ratePause     = 200 * time.Millisecond
	// afterPrefix is the token of Page after the key that is the prefix itself. The base64 of
	// that key's rest is "", which stands for the end.
	afterPrefix = "-"
)

// Reverse makes Prefix, Range and Table.All begin with the last key. On an etcd, each page then
// costs a pass over the whole range.
func Reverse() OpOption { return WithSort(SortByKey, SortDescend) }

// Prefix iterates over all keys that begin with prefix, in their order and as they were at one
// revision. It reads page by page. After an error it ends; a loop that takes longer than the server
// keeps the history gets rpctypes.ErrCompacted.
//
// WithLimit limits the number of keys. WithKeysOnly, WithRev, WithSerializable and the filters by
// revision work as in Get.
func (c *Client) Prefix(
	ctx context.Context, prefix string, opts ...OpOption,
) iter.Seq2[*KeyValue, error] {
	return c.pages(ctx, fmt.Sprintf("read prefix %q", prefix),
		OpGet(prefix, append([]OpOption{WithPrefix()}, opts...)...))
}

// Range is Prefix for the keys from one key up to another, which is not included. An empty to
// stands for the end of all keys.
func (c *Client) Range(
	ctx context.Context, from, to string, opts ...OpOption,
) iter.Seq2[*KeyValue, error] {
	end := WithRange(to)
	if to == "" {
		end = WithFromKey()
	} else if from == "" {
		from = string(zeroByte)
	}
	return c.pages(ctx, fmt.Sprintf("read from %q to %q", from, to),
		OpGet(from, append([]OpOption{end}, opts...)...))
}

// pages reads the range of op.
func (c *Client) pages(ctx context.Context, what string, op Op) iter.Seq2[*KeyValue, error] {
	return func(yield func(*KeyValue, error) bool) {
		most, reverse := op.limit, op.sort != nil && op.sort.Order == SortDescend
		if op.sort != nil && op.sort.Target != SortByKey {
			yield(nil, fmt.Errorf("%s: only the order of the keys is possible", what))
			return
		}
		size, largest, pinned := int64(paging.First), int64(math.MaxInt64), false
		for op := op; ; {
			op.limit = size
			if most > 0 {
				op.limit = min(size, most)
			}
			page, err := c.page(ctx, op)
			switch {
			case err == nil:
			case op.serializable && pinned && errors.Is(err, rpctypes.ErrFutureRev) &&
				clock.Sleep(ctx, defaultBackoff) == nil:
				continue // this member lags behind the one that has answered before
			case op.rev > 0 && RateLimited(err) && clock.Sleep(ctx, ratePause) == nil:
				continue // otherwise a long list would never come to its end
			case op.limit > paging.First && errors.Is(err, context.DeadlineExceeded) &&
				ctx.Err() == nil:
				// c.KV limits each request, and large values may have followed small ones. Pages
				// stay shorter, or each of the remaining small values would cost another timeout.
				size, largest = 1, paging.Shorter(op.limit)
				continue
			default:
				yield(nil, c.explain(err, what))
				return
			}
			for _, kv := range page.Kvs {
				if !yield(kv, nil) {
					return
				}
			}
			n := int64(len(page.Kvs))
			if !page.More || n == 0 || n == most {
				return
			}
			most = max(0, most-n)
			if op.rev == 0 {
				op.rev, pinned = page.Header.Revision, true
			}
			last := page.Kvs[n-1].Key
			if reverse {
				op.end = last
			} else {
				op.key = append(last[:len(last):len(last)], lastKeySuffix...)
			}
			size = min(paging.Next(page.Kvs), largest)
		}
	}
}

// page reads the first keys of op. They are fewer than its limit if their values are too large.
func (c *Client) page(ctx context.Context, op Op) (*GetResponse, error) {
	return paging.Read(op.limit, func(limit int64) (*GetResponse, error) {
		op.limit = limit
		r, err := c.KV.Do(ctx, op)
		return r.Get(), err
	})
}

// Page reads the keys of one page, for a web page that shows them. Pass next to the following call.
// It is "" after the last page. Each page shows the present state. A page has fewer keys than
// limit if the member cannot send so many large values at once.
func (c *Client) Page(
	ctx context.Context, prefix, token string, limit int,
) (page []*KeyValue, next string, err error) {
	after, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil && token != afterPrefix {
		return nil, "", fmt.Errorf("read a page of %q: the token %q is not from Page", prefix, token)
	}
	op := OpGet(prefix, WithPrefix(), WithLimit(int64(limit)))
	if token != "" {
		op.key = append([]byte(prefix), after...)
		op.key = append(op.key, lastKeySuffix...)
	}
	r, err := c.page(ctx, op)
	if err != nil {
		return nil, "", c.explain(err, fmt.Sprintf("read a page of %q", prefix))
	}
	page = r.Kvs
	if r.More && len(page) > 0 {
		rest := page[len(page)-1].Key[len(prefix):]
		next = cmp.Or(base64.RawURLEncoding.EncodeToString(rest), afterPrefix)
	}
	return page, next, nil
}
