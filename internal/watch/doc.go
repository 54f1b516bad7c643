// Package watch sends applied changes to watch streams. It changes no data.
//
// The hub adds a reference to each change to the queue of every stream that watches the key. Queues
// are bounded, and the hub never waits for a stream. A stream whose queue is full is lagging: it
// reads the changes that it has missed from history. A change is encoded once for all of its
// watchers.
//
// The package does not know clients or connections. A stream passes encoded responses to a
// function.
//
// # The states of a watcher
//
// The states are flags of watcher in stream.go. A cancellation by the client removes a watcher in
// each state.
//
//	          begins at a revision that has passed
//	Create ───────────────────────────────────────► BEHIND
//	  │                                             reads the history
//	  │ begins now or later    has read up to the     │    │
//	  ▼                        newest revision        │    │
//	UP TO DATE ◄──────────────────────────────────────┘    │ the revision that it
//	gets events from the queue                             │ needs is compacted
//	  │    ▲                                               ▼
//	  │    │ has read up to the newest revision          DEAD
//	  │    │                                             is told so, and keeps
//	  │    └─────────────────────────────┐               its ID until the client
//	  │                                  │               cancels it
//	  │ the queue was full, or one       │                 ▲
//	  │ revision was too large for it    │                 │ the hold has ended, and the
//	  └──────────────────────────────► SET BACK ───────────┘ compaction has begun
//	                                   behind, and delays compactions
//
// The steps:
//
//   - A watcher begins in Create (request.go).
//   - When the queue overflows, the stream begins a hold: lag (queue.go), then setBack
//     (catch_up.go).
//   - A watcher reads the history, and catches up or dies: catchUpOne and fail (catch_up.go).
//   - A compaction waits before it removes records: for at most 10 s without progress of the
//     stream, and 2 minutes in all. Package host asks Holds (hold.go).
//   - Meanwhile, a watcher that was set back reads below the compacted revision: viewFor (hold.go).
//   - If the revision of the member goes back, all watchers die: endWatchers (stream.go).
//
// Begin with the last three if a watch misses an event, or ends, after a compaction.
//
// # The revisions of a watcher
//
//	start      the first one that the client has asked for, or 0 for "now". No progress response
//	           names an earlier one
//	from       the first one that the watcher still needs. It moves while the watcher is behind
//	shown      while it is behind: the one up to which it has got everything, for inspection
//	told       that of its last event, or of the last progress that its client has requested
//	createdAt  the one in the response to its creation
package watch
