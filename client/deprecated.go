package client

import "log/slog"

// WithLogger gives a client made by NewCtxClient a logger.
//
// Deprecated: use WithLog.
func WithLogger(lg *slog.Logger) Option { return WithLog(lg) }
