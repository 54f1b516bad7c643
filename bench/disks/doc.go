// Command disks measures cairn beside etcd on models of slow disks. It needs root, and fails at the
// end if cairn has missed a target. See ../README.md. ETCD_ variables reach the members. Several
// runs can share a machine and a file, but they compete for the cores.
//
//	go run ./disks -only flood -flood 5m -alone       # no call may fail
//	go run ./disks -only '^syncs' -against OLD_CAIRN
//
// A model serves requests in the order of their arrival. Each 256 KiB of a request count as one
// operation, and a disk saves 50 ms of unused budget. Flushes and discards are free.
//
// Three members have 20,000 keys of 4 KB, and half of each value is random. etcd's Go client has
// all endpoints, and a deadline of 5 s. A load with a rate starts its calls at random times, and
// does not wait for responses. Before each row, the members finish their work on disks without
// limits. The two servers run in turn. They run at the same time only for slow syncs at a fixed
// rate.
//
// # Rows
//
//   - quiet; steady: 15 s of puts, and a tenth as many linearizable gets.
//   - upkeep on poor: the same load. The work begins after 1 s, and may take 60 s. The load lasts
//     until its end, and for at least 15 s. The page cache is left as it is.
//   - a compaction; a defragmentation: half of the keys are overwritten before. The defragmentation
//     follows a compaction, and takes the members in turn.
//   - a backup; an archive base: the leader sends it, and it does not go to a member's disk. etcd
//     has no archive.
//   - backups to the members' disks: snapshot save runs for all three members at once, and writes
//     beside the data directory of each. etcd's members use etcd's etcdctl.
//   - wide, a defragmentation: one member with 25,000 keys gets a put every 0.5 s. The work follows
//     the same overwrites and compaction.
//   - an empty page cache: the quiet load on 2000 keys, after the kernel has dropped all pages of
//     the files that are not mapped.
//   - hot writes, cold reads: after the same on 20,000 keys, txns compare and write 20 other keys,
//     with prev_kv. Meanwhile others get a random key, put it with prev_kv, or compare its value
//     first. The latency is that of the hot writes.
//   - a new member: a learner on a disk of the same model, until it is at most 1 s behind.
//   - flood: each writer sends its next put when it has a response, for 30 s. A compaction comes
//     every 20 s; a -cycle as long as the flood leaves it out.
//   - bytes written: the mean of the three disks, with the journal of ext4. After 20 s of load,
//     four cycles of 20 s count, each with a compaction. At 10 puts/s, values have 500 bytes, and
//     no log segment fills up in that time.
//   - cold start: one member with 150,000 keys loses its power at rest. The time runs from its
//     start to the end of a list in pages of 10,000. The small member has 100 keys. The bytes that
//     a member reads include those from the page cache, but not etcd's mapped file.
//   - API server: it has 5000 ConfigMaps, and compacts every 10 s. For 40 s, it gets 50 renewals of
//     leases, 25 changes and 10 consistent lists a second.
//   - API server, cold restart: after a power cut, the members start, and then the API server. The
//     time ends with a list of all ConfigMaps.
//   - syncs: a new cluster, with its files in memory. A seccomp filter delays each fsync and
//     fdatasync, and there is no other limit. With "then", the disks slow down after 3 of the 15 s.
//
// .ci/run sick uses the same disks with ext4 and XFS. A cut loses the page cache, and a
// random half of the blocks that the disk has not flushed. Members must come back with each
// acknowledged write, also after a cut during compactions and defragmentations. As a control, etcd
// with --unsafe-no-fsync must fail that check.
package main
