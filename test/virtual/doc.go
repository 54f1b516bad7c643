// Package virtual runs whole members in virtual time. They have the API, the transport, the log
// and Pebble that cairn ships. Only the network, the disks and the clock are replaced. A minute of
// waiting costs a fraction of a second, and a busy machine changes no result.
//
// A scenario tests one thing:
//
//	func TestALeaseOutlivesItsLeader(t *testing.T) {
//		virtual.Test(t, func(t *testing.T) {
//			c := virtual.New(t, virtual.Features{Passwords: true})
//			k := c.Etcd(c.URLs()...) // or c.Cairn
//			lease, err := k.Grant(t.Context(), 60)
//			require.NoError(t, err)
//			c.Leader().Crash()
//			time.Sleep(50 * time.Second)
//			...
//		})
//	}
//
// TestSeeds tests features together. Each seed draws features, clients and faults (plan_test.go),
// and the same rules judge what the clients get in each run (judge_test.go).
//
//	go test ./test/virtual                             one seed, and the short scenarios
//	go test -tags long ./test/virtual                  the fixed seeds, and all scenarios
//	go test ./test/virtual -run Seeds -virtual.seed 7 -virtual.seeds 1 -virtual.log -v
//	go test ./test/virtual -run Seeds -virtual.seed 1000 -virtual.for 5m
//
// Limits:
//   - The order of goroutines and raft's timeouts are random, so a seed does not replay exactly.
//     Repeat it with -count. Only test/sim replays.
//   - Work takes no virtual time. So count logins or retries, and measure CPU in bench.
//   - The clock stands still while a goroutine waits for a mutex whose holder waits for the clock.
//     Test then prints all goroutines.
//   - Tests must not call t.Parallel: they measure the heap of the process.
package virtual
