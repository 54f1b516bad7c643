package listener

// A proxy has one buffer for all streams of its client. Messages that wait here can fill it, and
// then those that have memory cannot arrive either. Such streams are coupled. Their connection may
// use all free memory. If that is not enough, the messages that wait are refused.

// coupledAfter is the number of seconds without progress after which streams count as coupled.
const coupledAfter = 1

// stuck returns for how many seconds messages have waited behind others that do not arrive.
func (f *flow) stuck(tick int64) int64 {
	if f.queued() == 0 || f.small.reserved+f.large.reserved == 0 {
		return 0
	}
	return tick - max(f.progressed, f.admitted)
}

// borrow lets a message of a coupled stream arrive in the unreserved memory, and reports whether it
// fits. A quarter of that memory stays free for new streams.
func (f *frames) borrow(s *stream) bool {
	if !f.coupled {
		return false
	}
	n, u := min(s.size, f.budget.perConnection()), &f.budget.unreserved
	if f.report(); u.bytes.Load()+n > u.limit-u.limit/4 {
		return false
	}
	if s.claim != nil {
		f.budget.release(s.claim)
	}
	s.claim, s.borrowed = nil, n
	f.admit(s, n)
	return true
}
