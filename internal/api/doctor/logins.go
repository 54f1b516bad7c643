package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/survey"
)

// typingMistakes is the number of refusals in a row that a person may have.
const typingMistakes = 5

// refusedHosts lists the hosts that a member has refused more often than that, or returns "".
func (j *judge) refusedHosts(refusals func(*survey.Report) map[string]int) string {
	counts := map[string]int{}
	for _, r := range j.reports {
		for host, n := range refusals(r) {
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
	slices.Sort(hosts)
	return strings.Join(hosts, ", ")
}

// refusedTokens finds clients that keep a token although it is refused.
func (j *judge) refusedTokens() {
	list := j.refusedHosts(func(r *survey.Report) map[string]int { return r.RefusedTokens })
	if list == "" {
		return
	}
	j.add(Finding{
		Code: "refused-tokens",
		What: "the same token is refused again and again from " + list,
		Advice: "the program there does not log in again: restart it. If this comes back, " +
			"see docs/guide/auth.md#tokens",
		Values: values{"hosts": list},
	})
}

// failedLogins finds hosts with an old password, and those that guess.
func (j *judge) failedLogins() {
	list := j.refusedHosts(func(r *survey.Report) map[string]int { return r.FailedLogins })
	if list == "" {
		return
	}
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
