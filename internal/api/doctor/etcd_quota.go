package doctor

import (
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

// etcdQuota tells that an etcd with the same flags would refuse all writes. cairn's quota counts
// compressed bytes, and etcd's does not.
func (j *judge) etcdQuota() {
	if slices.ContainsFunc(j.raised(), isNoSpace) {
		return // the repair of the alarm changes the size or the quota
	}
	var size int64
	for _, r := range j.reports {
		if r.Quota > 0 && r.EtcdSize > r.Quota && !r.Guest {
			size = max(size, r.EtcdSize)
		}
	}
	if size == 0 {
		return
	}
	needed := fmt.Sprint(snapshot.EtcdQuota(size))
	j.add(Finding{
		Code: "etcd-quota",
		What: fmt.Sprintf("in etcd, and in a backup, the data take about %s without compression: "+
			"an etcd with the same quota would refuse all writes", words.Size(size)),
		Advice: "cairn needs no change. If you go back to etcd, start it with " +
			"--quota-backend-bytes " + needed,
		Values: values{"size": words.Size(size), "needed": needed},
	})
}
