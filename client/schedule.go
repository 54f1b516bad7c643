package client

import "time"

// schedule is a heap for container/heap, with one element for each lease that is kept alive. The
// first element is the next lease to renew or to give up.
type schedule []*renewal

// next returns when the sender has to look at the lease again.
func (r *renewal) next() time.Time {
	if r.deadline.Before(r.due) {
		return r.deadline
	}
	return r.due
}

func (s schedule) Len() int { return len(s) }

func (s schedule) Less(i, j int) bool { return s[i].next().Before(s[j].next()) }

func (s schedule) Swap(i, j int) {
	s[i], s[j] = s[j], s[i]
	s[i].index, s[j].index = i, j
}

func (s *schedule) Push(x any) {
	r := x.(*renewal)
	r.index = len(*s)
	*s = append(*s, r)
}

func (s *schedule) Pop() any {
	last := len(*s) - 1
	r := (*s)[last]
	(*s)[last] = nil
	*s = (*s)[:last]
	return r
}
