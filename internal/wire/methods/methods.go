// Package methods has the properties of all methods of gRPC, for members, proxies and the client.
// No column has a valid zero value, so a new method gets no property by default.
package methods

import (
	"iter"
	"maps"
)

// Method is a row of the table.
type Method struct {
	Name       string
	Permission Permission
	Rate       Rate
	Audit      Audit
	Shape      Shape
	Effect     Effect
	Redirect   Redirect
	ServedBy   States
}

// Audit is the class of a call in the audit log.
type Audit uint8

// The classes.
const (
	Unlogged Audit = iota + 1
	LogRead
	LogWrite
	LogAdmin
)

// Shape says which messages a call has, and how long it can last.
type Shape uint8

// The shapes.
const (
	Unary   Shape = iota + 1 // one response, which is small or whose handler reserves memory
	Listing                  // one response, which may be large
	Waits                    // one response, for which the client may wait without a limit
	Parts                    // one response in several messages
	Stream                   // many responses, without a limit in time
	Feed                     // a Stream that gets its audit record when it begins
	Duplex                   // many requests and responses
)

// Streams reports whether the server may send more than one message.
func (s Shape) Streams() bool { return s >= Parts }

// Endless reports whether a call may stay open for as long as its client likes.
func (s Shape) Endless() bool { return s > Parts }

// Effect says whether the client repeats a call whose outcome is unknown, and whether a read-only
// proxy forwards it.
type Effect uint8

// The effects.
const (
	Read       Effect = iota + 1 // repeated and forwarded
	ReadOnce                     // forwarded, but the caller gets the first error
	Repeatable                   // more than a read, but a second call does no harm
	Change                       // neither repeated nor forwarded
)

// OnlyReads reports whether a read-only proxy forwards the call.
func (e Effect) OnlyReads() bool { return e == Read || e == ReadOnce }

// MayRepeat reports whether the client repeats a call that may have been executed.
func (e Effect) MayRepeat() bool { return e == Read || e == Repeatable }

// Redirect says how an unhealthy member sends a call to another one. See
// docs/decisions/health.md#redirects.
type Redirect uint8

// The ways to redirect.
const (
	Stays   Redirect = iota + 1 // the member keeps the call
	OneStep                     // the call has had no effect if its read or write is refused
	Upfront                     // it has several steps, and is refused only before the first one
	Moves                       // it is a stream that its client can resume elsewhere
	Resets                      // it is OneStep, but only gRPC itself repeats it, and only once
)

// States is a set of the states in which a member serves a method.
type States uint8

// The states.
const (
	Voter States = 1 << iota
	Learner
	Starting // it draws no calls yet: see package traffic
	OldData  // it is Starting and has data, and the caller has no other member
	Corrupt

	anyVoter  = Voter | Corrupt
	anyMember = Voter | Learner | Starting | Corrupt
)

// Has reports whether a state is in the set.
func (s States) Has(state States) bool { return s&state != 0 }

var byPath = func() map[string]Method {
	all := map[string]Method{}
	for service, rows := range services {
		for _, m := range rows {
			all["/"+service+"/"+m.Name] = m
		}
	}
	return all
}()

// Of returns the row for a path such as /etcdserverpb.KV/Put. An unknown method gets the zero row:
// no member serves it, no client repeats it, and it does not count as a read.
func Of(path string) Method { return byPath[path] }

// Known reports whether the method has a row.
func (m Method) Known() bool { return m.Name != "" }

// All returns the paths and their rows, in any order.
func All() iter.Seq2[string, Method] { return maps.All(byPath) }
