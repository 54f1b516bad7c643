package plainkv

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// maxTags keeps a transaction below the usual limit of its compares.
const maxTags = 16

// The ETag of a key is the revision of its last change, and 0 while it does not exist. That of a
// list is the revision of the store.
func etag(revision int64) string { return `"` + strconv.FormatInt(revision, 10) + `"` }

// condition is the content of If-Match or If-None-Match. Its zero value is a missing header.
type condition struct {
	any       bool // the header is *
	revisions []int64
}

// parseCondition accepts a tag whose quotes a shell has removed, and one that a compressing proxy
// has marked as weak. Both still name one revision.
func parseCondition(h http.Header, name string) (c condition, _ error) {
	lines := h.Values(name)
	if len(lines) == 0 {
		return c, nil
	}
	text := strings.Join(lines, ",")
	if strings.TrimSpace(text) == "*" {
		return condition{any: true}, nil
	}
	for tag := range strings.SplitSeq(text, ",") {
		digits := strings.Trim(strings.TrimPrefix(strings.TrimSpace(tag), "W/"), `"`)
		revision, err := strconv.ParseUint(digits, 10, 63)
		if err != nil || len(c.revisions) == maxTags {
			return c, fmt.Errorf(`%s is %.100q: give * or the ETag of a response, such as "7"`, name,
				text)
		}
		c.revisions = append(c.revisions, int64(revision))
	}
	return c, nil
}

func (c condition) given() bool { return c.any || c.revisions != nil }

func (c condition) matches(revision int64) bool {
	return (c.any && revision > 0) || slices.Contains(c.revisions, revision)
}

// compares returns the conditions of a write, for a transaction.
func (q *request) compares() (all []*pb.Compare) {
	add := func(result pb.Compare_CompareResult, revision int64) {
		all = append(all, &pb.Compare{Key: []byte(q.key), Target: pb.Compare_MOD, Result: result,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: revision}})
	}
	if q.ifMatch.any {
		add(pb.Compare_GREATER, 0)
	}
	for _, revision := range q.ifMatch.revisions {
		add(pb.Compare_EQUAL, revision)
	}
	if q.ifNoMatch.any {
		add(pb.Compare_EQUAL, 0)
	}
	for _, revision := range q.ifNoMatch.revisions {
		add(pb.Compare_NOT_EQUAL, revision)
	}
	return all
}
