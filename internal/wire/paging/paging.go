// Package paging chooses how many keys a reader asks for at once. A request limits only the number
// of keys, and the reader cannot know the size of their values before it has read them.
package paging

import (
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	// First is the number of keys in a page while nothing is known about the values.
	First       = 100
	largestPage = 10_000
	bytesInPage = 1 << 20
	shrinkBy    = 8
)

// Read calls read with a limit of keys, and again with a lower one while the response is too large.
// A limit of 0 stands for all keys.
func Read[P any](limit int64, read func(limit int64) (P, error)) (P, error) {
	for {
		page, err := read(limit)
		switch {
		case limit == 1 || !tooLarge(err):
			return page, err
		case limit <= 0:
			limit = First
		default:
			limit = Shorter(limit)
		}
	}
}

// Shorter returns the limit to try after one that was too high.
func Shorter(limit int64) int64 { return max(limit/shrinkBy, 1) }

// tooLarge reports whether a response has not fit into the memory of a member, or into a message
// of gRPC. The errors of rate limits have the same code.
func tooLarge(err error) bool {
	s := status.Convert(err)
	return s.Code() == codes.ResourceExhausted &&
		(strings.Contains(s.Message(), "read them in pages") ||
			strings.Contains(s.Message(), "larger than max"))
}

// Next returns the limit for the page after this one. A page of small values then costs few
// requests, and one of large values little memory.
func Next(page []*mvccpb.KeyValue) int64 {
	bytes := 1
	for _, kv := range page {
		bytes += proto.Size(kv)
	}
	fits := int64(len(page)) * bytesInPage / int64(bytes)
	return min(max(fits, 1), largestPage)
}
