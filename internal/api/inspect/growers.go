package inspect

import (
	"cmp"
	"maps"
	"slices"
)

// added has the bytes that each user has added to a row, less those that the user has deleted. The
// name "" stands for all who are not named.
type added map[string]float64

func (a *added) add(user string, bytes float64) {
	if bytes == 0 {
		return
	}
	if *a == nil {
		*a = added{}
	}
	(*a)[user] += bytes
}

// shorten keeps the names of the users who have added most.
func (a *added) shorten() {
	all := *a
	users := slices.SortedFunc(maps.Keys(all), func(x, y string) int {
		return cmp.Compare(all[y], all[x])
	})
	*a = nil
	for i, user := range users {
		if i < topUsers {
			a.add(user, all[user])
		} else {
			a.add("", max(0, all[user]))
		}
	}
}

// top returns the user who has added at least half of all, or "".
func (a added) top() (user string) {
	sum := 0.0
	for _, bytes := range a {
		sum += max(0, bytes)
	}
	for name, bytes := range a {
		if bytes > 0 && 2*bytes >= sum {
			user = max(user, name)
		}
	}
	return user
}
