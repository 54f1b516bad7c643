package v2tree

import "github.com/cairn-kv/cairn/internal/state/digest"

// Digest returns the checksum of all keys, users and roles. Different indexes do no harm until a
// key has one, so the index of the keyspace is left out.
func (t *Tree) Digest() digest.Sum { return t.nodes.Sum() + t.records.Sum() }

func (n *Node) digest() digest.Sum {
	return digest.Sum(recordNode).Text(n.Path).Bool(n.Dir).Text(n.Value).
		Uint(n.Created).Uint(n.Modified).Uint(uint64(n.Expires))
}

func (r record) digest() digest.Sum {
	if r.dir {
		return 0 // the store of an etcd also has the directories that no request has named
	}
	return digest.Sum(recordRecord).Text(r.path).Text(r.value)
}
