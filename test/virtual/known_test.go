package virtual_test

import "slices"

// knownAs returns the name of the fault of cairn that explains a finding, or "". A known failure
// fails no test. Delete its case together with the repair. Never add one for a rule of safety.
func knownAs(p plan, f finding) string {
	at := func(kinds ...faultKind) bool { return slices.Contains(kinds, f.fault.kind) }
	liveness := f.rule == ruleCalls || f.rule == ruleLease || f.rule == ruleLogins ||
		f.what == event
	opensStream := f.what == renewal || f.what == newWatch || f.what == newSession
	switch {
	case f.rule == ruleLogins && at(cutAll):
		return "an outage of all members starts a storm of logins"
	case liveness && at(slowAll) && p.idle:
		return "with slow disks, an idle cluster loses its leader"
	case liveness && at(slowAll):
		return "with slow disks, logged renewals come too late"
	case liveness && at(hangDatabase, slowDatabase):
		return "a member whose database hangs leads on, and keeps its clients"
	case opensStream && at(hangLog, slowLog) && p.Passwords:
		return "a member whose disk hangs swallows new sessions"
	case f.rule == ruleMemory:
		return "a member keeps the writes that it has refused"
	case opensStream && at(isolate, cutIncoming, cutOutgoing, cutOneLink, cutAll, hangLog, slowLog):
		return "a sick member admits new streams of a client that has other endpoints"
	case f.rule == ruleCalls && f.user.library == plain:
		return "a client that does not retry fails sooner than without redirects"
	}
	return ""
}
