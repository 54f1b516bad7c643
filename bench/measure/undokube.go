package measure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/cairn-kv/cairn/bench/report"
)

func protoField(number protowire.Number, content string) string {
	tag := protowire.AppendTag(nil, number, protowire.BytesType)
	return string(protowire.AppendString(tag, content))
}

// storedObject returns the i-th object of a cluster, as an API server writes it. The first one is
// the namespace. All others are in it, which is the worst case: each may belong to the wanted one.
// A tenth has an owner.
func storedObject(i int) *pb.PutRequest {
	const name, uid, annotations, owners = 1, 5, 12, 13
	kind, folder, own := "ConfigMap", "configmaps/shop/", fmt.Sprint("settings-", i)
	if i == 0 {
		kind, folder, own = "Namespace", "namespaces/", "shop"
	}
	metadata := protoField(name, own) + protoField(uid, own)
	if i%10 == 9 {
		owner := fmt.Sprint("settings-", i-1)
		metadata += protoField(owners,
			protoField(1, kind)+protoField(3, owner)+protoField(4, owner))
	}
	const overhead = 80 // of the envelope and the longer key
	padding := strings.Repeat("x", undoValueSize-overhead-len(metadata))
	metadata += protoField(annotations, protoField(1, "note")+protoField(2, padding))
	value := "k8s\x00" + protoField(1, protoField(1, "v1")+protoField(2, kind)) +
		protoField(2, protoField(1, metadata))
	return &pb.PutRequest{Key: []byte("/registry/" + folder + own), Value: []byte(value)}
}

func (s *subject) loadObjects(ctx context.Context, n int) error {
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return err
	}
	defer func() { _ = cs.close() }()
	var next atomic.Int64
	return each(loaders, func(int) error {
		for {
			end := int(next.Add(int64(s.plan.Batch)))
			txn := &pb.TxnRequest{}
			for i := end - s.plan.Batch; i < min(n, end); i++ {
				txn.Success = append(txn.Success,
					&pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: storedObject(i)}})
			}
			if txn.Success == nil {
				return nil
			}
			if _, err := pb.NewKVClient(cs[0]).Txn(ctx, txn); err != nil {
				return err
			}
		}
	})
}

// undoObjectFromBackup writes one object of a backup into a member that has only its namespace.
func undoObjectFromBackup(ctx context.Context, a *site) (report.Sample, error) {
	source, err := a.start(ctx, 1)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(a.dir, "backup.db")
	err = errors.Join(source.loadObjects(ctx, a.plan.Keys), source.backup(ctx, file), source.Kill())
	if err != nil {
		return nil, err
	}
	target, err := a.start(ctx, 1)
	if err == nil {
		err = target.loadObjects(ctx, 1)
	}
	if err != nil {
		return nil, err
	}
	sample, err := a.runOnBackup(ctx, file, target, "kube", "undo", "cm/settings-1", "-n", "shop",
		"--foreign-backup") // the target is another cluster, and has a key of its own
	if err != nil {
		return nil, err
	}
	cs, err := target.dial(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cs.close() }()
	from, to := under("/registry/configmaps")
	r, err := pb.NewKVClient(cs[0]).Range(ctx, &pb.RangeRequest{Key: from, RangeEnd: to, Limit: 1})
	if err == nil && (r.Count != 1 || !bytes.Equal(r.Kvs[0].Value, storedObject(1).Value)) {
		err = fmt.Errorf("measure: the undo has written %d objects, or the wrong one", r.Count)
	}
	return sample, err
}
