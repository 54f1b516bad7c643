package listener

// A proxy has one buffer for all streams of its client. Messages that wait here can fill it, and
// then those that have memory cannot arrive either. Such streams are coupled. Their connection may
// use nearly all free memory. If that is not enough, the messages that wait are refused.

// coupledAfter is the number of seconds without progress after which streams count as coupled.
const coupledAfter = 1

// stuck returns for how many seconds messages have waited behind others that do not arrive.
func (f *flow) stuck(tick int64) int64 {
	if f.queued() == 0 || f.small.reserved+f.large.reserved == 0 {
		return 0
	}
	return tick - max(f.progressed, f.admitted)
}

// canLend keeps a quarter of the memory free for new streams.
func (u *unreserved) canLend(n int64) bool {
	return u.bytes.Load()+u.arrived.Load()+n <= u.limit-u.limit/4
}

// share returns the part of the budget that the connection may have. A slow burst on coupled
// streams keeps it for minutes, so it leaves enough for a few requests of others.
func (f *frames) share() int64 {
	if f.coupled {
		return f.budget.size - min(f.budget.perConnection(), 8<<20)
	}
	return f.budget.perConnection()
}

// lend is borrow for a body over HTTP/2. It takes n bytes only if the body would have to wait.
func (b *Budget) lend(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	waits := b.used+n > b.size || b.arriving.Len()+b.arrived.Len() > 0
	if !waits || !b.unreserved.canLend(n) {
		return false
	}
	b.unreserved.bytes.Add(n)
	return true
}

// borrow lets a message of a coupled stream arrive in the unreserved memory, and reports whether it
// fits.
func (f *frames) borrow(s *stream) bool {
	if !f.coupled {
		return false
	}
	n := min(s.size, f.budget.perConnection())
	if f.report(); !f.budget.unreserved.canLend(n) {
		return false
	}
	if s.claim != nil {
		f.budget.release(s.claim)
	}
	s.claim, s.borrowed = nil, n
	f.laneOf(s).borrowed += n
	f.admit(s, n)
	return true
}
