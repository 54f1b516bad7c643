package admin

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/base/textfile"
)

// mostLogLevelBytes limits the body of a request.
const mostLogLevelBytes = 1 << 20

// LogLevel serves /config/local/log, which sets the level of the log until the member stops (H-07).
type LogLevel struct {
	Level  *slog.LevelVar
	Logger *slog.Logger
}

// logLevels are the levels of etcd 3.4. Their first letters are names as well.
var logLevels = map[string]slog.Level{
	"CRITICAL": slog.LevelError,
	"ERROR":    slog.LevelError,
	"WARNING":  slog.LevelWarn,
	"NOTICE":   slog.LevelInfo,
	"INFO":     slog.LevelInfo,
	"DEBUG":    slog.LevelDebug,
	"TRACE":    slog.LevelDebug,
}

func logLevel(name string) (slog.Level, bool) {
	name = strings.ToUpper(name)
	if level, ok := logLevels[name]; ok || len(name) != 1 {
		return level, ok
	}
	for full, level := range logLevels { // their first letters differ
		if full[:1] == name {
			return level, true
		}
	}
	return 0, false
}

// ServeHTTP implements http.Handler.
func (l *LogLevel) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q struct{ Level string }
	body := textfile.NewReader(http.MaxBytesReader(w, r.Body, mostLogLevelBytes))
	if err := json.NewDecoder(body).Decode(&q); err != nil {
		access.WriteError(w, http.StatusBadRequest, "Invalid json body")
		return
	}
	level, ok := logLevel(q.Level)
	if !ok {
		access.WriteError(w, http.StatusBadRequest, "Invalid log level "+q.Level)
		return
	}
	l.Level.Set(level)
	l.Logger.Info("the log level was changed", "level", level.String())
	w.WriteHeader(http.StatusNoContent)
}
