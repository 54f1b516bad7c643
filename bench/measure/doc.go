// Package measure runs the same work on two servers in turn and measures it: what a client sees,
// and what the kernel counts for the server's process. It uses servers only through gRPC and HTTP.
// It must never import an internal package of cairn. It judges a result only by the target beside
// its row.
//
// A scene is a pair of servers with the same data, and the rows that are measured on them round by
// round. The server that is not being measured is stopped by a signal.
//
// # How figures are measured
//
// The client decodes only the responses that it checks, such as counts of keys and events.
//
//   - 35 ms apart. A relay adds the round trip between the members. Each client pauses for up to
//     140 ms before a get, so that gets arrive independently.
//   - A new member. The p99 of the puts covers 1.5 s from the start of the member (5 s in the full
//     plan), however long the join takes. The longest write also covers the whole join.
//   - Idle watch streams have one watcher each, of a key that nobody writes. They share 100
//     connections.
//   - Server CPU per op is the user and system time of all members, divided by the number of
//     operations.
//   - The parts of a put. The client's part is the latency of a serializable get. Sync and apply
//     are means from the leader's metrics. The messages get the rest.
//   - The large store has keys of 17 bytes with random values, loaded in mixed order. Work that
//     destroys it gets a copy in each round.
//   - Failover. The leader gets SIGKILL, which closes its connections, or SIGSTOP, which makes it
//     silent. A client starts a new put at a follower every 20 ms, and does not wait for earlier
//     ones. The time runs from the signal to the first success in a new term. The cluster has no
//     other load, and the figure can be up to 20 ms too long. The failed member is killed
//     afterwards, and starts again. All members of cairn have run for 6 s before the leader goes
//     silent: in their first 5 s, they wait for the whole election timeout.
//   - A client with all endpoints is the Go library with default settings, and a deadline of 1 s
//     for each put. The "time" is that to the first success. Three more puts begin at the signal
//     and are repeated until they succeed. The slowest of them is the "longest write".
//   - An idle member is the mean of three new members without keys, over 4 s (60 s in the full
//     plan). "Resident without files" leaves out the mapped pages of the program, which the kernel
//     can drop.
//   - TLS and users. Members use mutual TLS. Clients use TLS and a token, at all members. One
//     operation is an update and two consistent lists.
//   - Longest write meanwhile. Another client writes and reads every 2 ms, until 1 s after the work
//     (3 s in the full plan). It repeats a failed call, and the wait lasts until a success. So a
//     request timeout does not cut the figure.
//   - Memory is the resident set after the same pause. "Growth" is the peak minus the memory before
//     the work. The memory of the large store "after load" follows a minute with 10 puts and 10
//     gets a second.
//   - Restart follows 10,000 puts and that pause. It lasts from the start of the process to the
//     answer of a linearizable read. The page cache is warm.
//   - Paced loads. The memory is the mean of 20 samples. mincore counts the pages of the database
//     in the page cache, at the end.
//   - Routine compactions. etcd maps its file, so the bytes that it reads are not counted.
//   - Rivals. A change has reached the watchers when the last one has the new value. A failover of
//     more than 5 s is measured once.
package measure
