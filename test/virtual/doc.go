// Package virtual runs whole members in virtual time. They have the API, the transport, the log
// and Pebble that cairn ships. Only the network, the disks and the clock are replaced. A minute of
// waiting costs a fraction of a second, and a busy machine changes no result. The package must not
// start a process.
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
// A part of the scenarios and seeds runs with many cores. With -virtual.cores 65, all of them do.
//
// TestRecipesKeepTheirGuarantees crosses each call of the Go client that waits or holds something
// with each mishap. A new call of that kind is a row of recipeCalls (recipes_test.go).
//
// TestLives lets clusters grow old, and checks that nothing grows with their age. Each seed draws
// features and a pace: quiet, bursty or busy. Package census judges the counts.
//
//	go test -tags long ./test/virtual -run Lives -v
//	go test -tags long ./test/virtual -run Lives/busy -virtual.age 24h -timeout 0
//
// With -memprofilerate 16384 -virtual.heaps DIR, "go tool pprof -base" shows where the heap grows.
//
// A new feature joins the lives in up to three places:
//   - What its clients do again and again is a row of habits (life_habits_long_test.go). Give each
//     run new names, and remove what it has made, so that the live data stay level.
//   - What an operator does is a row of chores (life_chores_long_test.go). Its options, with short
//     retentions, go into drawLife.
//   - Its heap, goroutines, series, log lines and files in the data directory are counted already.
//     For anything else, add a census.Kind with its limit, and a line in Cluster.Census.
//
// Limits:
//   - The order of goroutines and raft's timeouts are random, so a seed does not replay exactly.
//     Repeat it with -count. Only test/sim replays.
//   - Work takes no virtual time. So count logins or retries, and measure CPU in bench.
//   - The clock stands still while a goroutine waits for a mutex whose holder waits for the clock.
//     Test then prints all goroutines.
//   - Tests must not call t.Parallel: they measure the heap of the process.
package virtual
