package main

import (
	"log/slog"

	"github.com/coreos/go-systemd/v22/daemon"
)

// tellSystemd reports the state of the server to the service manager, for units of Type=notify. It
// does nothing if no service manager asks for it (NOTIFY_SOCKET).
func tellSystemd(log *slog.Logger, state, status string) {
	text := "STATUS=" + status
	if state != "" {
		text = state + "\n" + text
	}
	if _, err := daemon.SdNotify(false, text); err != nil {
		log.Warn("failed to tell systemd about the state of the server", "error", err.Error())
	}
}

// waitingForSystemd shows why a member has not joined. A spare has started, although it may never
// serve.
func waitingForSystemd(log *slog.Logger) func(reason string, spare bool) {
	return func(reason string, spare bool) {
		state := ""
		if spare {
			state = daemon.SdNotifyReady
		}
		tellSystemd(log, state, "waiting: "+reason)
	}
}
