package virtual_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/misread"
	"github.com/cairn-kv/cairn/test/virtual"
)

// plan is what a seed draws.
type plan struct {
	virtual.Features
	users  []user
	faults []fault
	clocks clockPlan
	// misreads is what one member does with a last put, or "".
	misreads  misread.Kind
	misreader int
	// bulk adds a plain client that puts large values during each fault.
	bulk bool
	// noisy adds a plain client that sends bursts of costly txns during each fault.
	noisy bool
	// quiet leaves out the calls that write during a fault. idle also leaves out all sessions.
	quiet, idle bool
	// latePassword gives ETCD_ROOT_PASSWORD to each member that starts after a fault.
	latePassword bool
	// moves gives a follower a new address at the end, and updates the list only afterwards.
	moves bool
	// callMishap hits the streams of calls between members in the middle of each fault, or is "".
	callMishap callMishap
	// cores is GOMAXPROCS, or 0 for the cores of this machine.
	cores int
}

// user is a program with its own client.
type user struct {
	library library
	route   route
	member  int // the only endpoint, for routeOne
	// busy programs also open new streams all the time: locks, short watches, single renewals,
	// and sessions of new clients. The others keep one watch and one session.
	busy bool
}

type library string

const (
	etcdGo  library = "etcd"
	cairnGo library = "cairn"
	plain   library = "plain" // gRPC without retries, as in Python. It only makes calls
)

type route string

const (
	routeAll   route = "all"
	routeOne   route = "one"
	routeProxy route = "proxy"
)

func (u user) String() string {
	s := fmt.Sprint(u.library, "/", u.route)
	if u.route == routeOne {
		s += fmt.Sprint("=m", u.member+1)
	}
	if u.busy {
		s += "/busy"
	}
	return s
}

type callMishap string

const (
	callsBreak callMishap = "break"
	callsStall callMishap = "stall"
)

type faultKind string

const (
	isolate      faultKind = "isolate"
	cutIncoming  faultKind = "cut-incoming"
	cutOutgoing  faultKind = "cut-outgoing"
	cutOneLink   faultKind = "cut-one-link" // between a follower and the leader
	crash        faultKind = "crash"
	restart      faultKind = "restart" // SIGTERM
	loseDisk     faultKind = "lose-disk"
	slowLog      faultKind = "slow-log"
	hangLog      faultKind = "hang-log"
	slowDatabase faultKind = "slow-database"
	hangDatabase faultKind = "hang-database"
	cutAll       faultKind = "cut-all"
	crashAll     faultKind = "crash-all"
	slowAll      faultKind = "slow-all"
	fullDatabase faultKind = "full-database"
)

// faultKinds repeats a kind if it has more lengths or targets that matter.
var faultKinds = []faultKind{isolate, isolate, cutIncoming, cutOutgoing, cutOneLink, crash, restart,
	loseDisk, slowLog, hangLog, hangLog, slowDatabase, hangDatabase, cutAll, cutAll, cutAll,
	crashAll, slowAll, slowAll}

// shortTokenTTL lets the token of a watch stream expire several times in a run.
const shortTokenTTL = 20 * time.Second

// slowSync is above the election timeout.
const slowSync = 1200 * time.Millisecond

type fault struct {
	kind     faultKind
	onLeader bool
	lasts    time.Duration
	// stranger is the status of a web server that has the peer address meanwhile, or 0.
	stranger int
}

func (f fault) ofAll() bool { return f.kind == cutAll || f.kind == crashAll || f.kind == slowAll }

// endsProcess reports whether clients lose their connections.
func (f fault) endsProcess() bool {
	return f.kind == crash || f.kind == restart || f.kind == loseDisk || f.kind == crashAll
}

func (f fault) String() string {
	on := " of a follower"
	if f.ofAll() {
		on = ""
	} else if f.onLeader {
		on = " of the leader"
	}
	if f.stranger != 0 {
		on += fmt.Sprint(" with a stranger that answers ", f.stranger)
	}
	return fmt.Sprint(f.kind, on, " for ", f.lasts)
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

func draw(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	oneIn := func(n int) bool { return r.IntN(n) == 0 }
	p := plan{bulk: oneIn(6), Features: virtual.Features{
		Passwords: !oneIn(3), TLS: oneIn(4), NoRedirects: oneIn(5), Autopilot: oneIn(3),
		Archive: oneIn(4), LocalHistory: oneIn(3), Proxy: oneIn(3), LittleMemory: oneIn(2),
		Voters: pick(r, 3, 3, 3, 5), Distance: pick(r, 0, 0, 5*time.Millisecond),
	}}
	routes := []route{routeAll, routeOne}
	if p.Proxy {
		routes = append(routes, routeProxy)
	}
	p.users = []user{{library: etcdGo, route: routeAll},
		{library: etcdGo, route: routeAll, busy: true},
		{library: plain, route: routes[len(routes)-1], member: r.IntN(p.Voters)}}
	for range 4 {
		p.users = append(p.users, user{library: pick(r, etcdGo, cairnGo), route: pick(r, routes...),
			member: r.IntN(p.Voters), busy: oneIn(3)})
	}
	for range 3 {
		f := fault{kind: pick(r, faultKinds...), onLeader: oneIn(2)}
		f.lasts = time.Duration(pick(r, 1500, 3000, 8000, 20_000, 40_000)) * time.Millisecond
		switch f.kind {
		case cutAll:
			f.lasts = pick(r, 1500*time.Millisecond, f.lasts)
		case slowAll: // it shows only after a flush
			f.lasts = 40 * time.Second
		case slowDatabase, hangDatabase: // they show only when the buffers are full
			f.lasts, p.bulk = 20*time.Second, true
		case cutOneLink:
			f.onLeader = false
		}
		p.faults = append(p.faults, f)
	}
	p.LittleMemory = p.LittleMemory || p.bulk
	p.quiet = !p.bulk && oneIn(2)
	p.idle = p.quiet && oneIn(2)
	// It comes last: after its compaction, a watcher that connects again may have lost its place.
	if !p.bulk && oneIn(3) {
		p.faults = append(p.faults, fault{kind: fullDatabase, onLeader: oneIn(2),
			lasts: pick(r, 3*time.Second, 15*time.Second)})
		p.Configure = func(_ *virtual.Member, cfg *config.Config) { withSmallQuota(cfg) }
	}
	for i, f := range p.faults {
		// In the place of a leader, an open port also delays the election, as a cut does.
		if f.endsProcess() && !f.ofAll() && !f.onLeader {
			p.faults[i].stranger = pick(r, 0, 0, 200, 204, 401, 403, 403, 404, 410, 412, 503)
		}
	}
	p.noisy = !p.quiet && oneIn(2)
	p.clocks = drawClocks(r, len(p.faults))
	p.misreads, p.misreader = pick(r, "", "", misread.Skips, misread.Alters), r.IntN(p.Voters)
	p.latePassword = oneIn(2)
	if p.Passwords && oneIn(2) {
		p.TokenTTL = shortTokenTTL
	}
	p.ColdValues = !oneIn(3)
	p.moves = oneIn(2)
	p.callMishap = pick(r, "", callsBreak, callsStall)
	if seed%4 == 0 { // a draw would give many cores to only one of the fixed seeds
		p.cores = virtual.ManyCores
	}
	return p
}

func (p plan) String() string {
	var on []string
	for _, f := range []struct {
		name string
		on   bool
	}{{"passwords", p.Passwords}, {"short tokens", p.TokenTTL > 0}, {"TLS", p.TLS},
		{"no redirects", p.NoRedirects},
		{"autopilot", p.Autopilot}, {"archive", p.Archive}, {"local history", p.LocalHistory},
		{"proxy", p.Proxy}, {"little memory", p.LittleMemory}, {"bulk", p.bulk}, {"quiet", p.quiet},
		{"cold values", p.ColdValues}, {"a move", p.moves},
		{"idle", p.idle}, {"noisy", p.noisy}, {"late password", p.latePassword},
		{"calls " + string(p.callMishap), p.callMishap != ""},
		{"a member " + string(p.misreads) + " a put", p.misreads != ""},
	} {
		if f.on {
			on = append(on, f.name)
		}
	}
	return fmt.Sprintf("%d voters, %v apart; %s\nusers: %v\nfaults: %q\nclocks: %v", p.Voters,
		p.Distance, strings.Join(on, ", "), p.users, p.faults, p.clocks)
}

func withBitnamisPassword(cfg *config.Config) {
	cfg.RootPassword = virtual.Password
	cfg.SetKeepsOpenStore(true)
}
