package host

// Quarantine keeps replica.Status.BadData across restarts. The zero value stores nothing.
type Quarantine struct {
	// Save stores the state. Saved is what it has stored last.
	Save    func(bad bool) error
	Saved   bool
	failing bool
}

// saveQuarantine belongs to the flusher, and then to Stop.
func (h *Host) saveQuarantine() {
	q, bad := &h.cfg.Quarantine, h.shared.Status().BadData
	if q.Save == nil || bad == q.Saved || h.DataLoss() != nil {
		return
	}

	err := q.Save(bad)
	if err == nil {
		q.Saved = bad
	} else if !q.failing {
		h.cfg.Logger.Warn("failed to save whether the data of this member are wrong: check its "+
			"disk before a restart", "error", err.Error())
	}
	q.failing = err != nil
}
