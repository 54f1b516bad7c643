package doctor

import (
	"fmt"
	"slices"
	"strings"
)

// typingMistakes is the number of failed logins in a row that a person may have.
const typingMistakes = 5

// failedLogins finds hosts with an old password, and those that guess.
func (j *judge) failedLogins() {
	counts := map[string]int{}
	for _, r := range j.reports {
		for host, n := range r.FailedLogins {
			// One mistyped password of "cairn doctor" fails at each member.
			counts[host] = max(counts[host], n)
		}
	}
	var hosts []string
	for host, n := range counts {
		if n > typingMistakes {
			hosts = append(hosts, fmt.Sprintf("%s (%d)", host, n))
		}
	}
	if len(hosts) == 0 {
		return
	}
	slices.Sort(hosts)
	list := strings.Join(hosts, ", ")
	j.add(Finding{
		Code: "failed-logins",
		What: "logins keep failing from " + list,
		Advice: "give the program there its present password, or block the address. The logs " +
			`of the members name the user: look for "wrong password"`,
		Values: values{"hosts": list},
	})
}

// tokenKeys finds members that refuse each other's tokens.
func (j *judge) tokenKeys() {
	keys := map[string]bool{}
	var members []string
	for _, r := range j.reports {
		if r.TokenKey != "" {
			keys[r.TokenKey] = true
			members = append(members, j.plain(r.Member)+": "+r.TokenKey)
		}
	}
	if len(keys) < 2 {
		return
	}
	slices.Sort(members)
	list := strings.Join(members, ", ")
	j.add(Finding{
		Code: "token-keys",
		What: "members refuse each other's tokens (" + list + ")",
		Advice: "give all members the same --auth-token and the same key, and restart those " +
			"that you have changed",
		Values: values{"keys": list},
	})
}
