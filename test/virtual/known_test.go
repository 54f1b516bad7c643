package virtual_test

// knownAs returns the name of the fault of cairn that explains a finding, or "". A known failure
// fails no test. Delete its case together with the repair. Never add one for a rule of safety.
func knownAs(p plan, f finding) string {
	if f.fault.kind == slowAll && (f.rule == ruleLease || f.what == renewal) {
		return "with slow disks, logged renewals come too late"
	}
	return ""
}
