package main

import (
	"context"
	"io"
	"log"
	"log/slog"
	"os"
	"slices"
	"strings"

	"google.golang.org/grpc/grpclog"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/config"
)

// adoptLibraryLogs keeps lines of other formats out of the log. Those of gRPC are only for
// debugging: the server logs what matters.
func adoptLibraryLogs(cfg *cairn.Config) {
	writer := func(level slog.Level) io.Writer {
		return slog.NewLogLogger(cfg.Logger.Handler(), level).Writer()
	}
	log.SetFlags(0)
	log.SetOutput(writer(slog.LevelWarn))
	infos, warnings := io.Discard, io.Discard // each also gets the higher levels
	switch {
	case !cfg.Debug():
	case strings.EqualFold(os.Getenv("GRPC_GO_LOG_SEVERITY_LEVEL"), "info"):
		infos = writer(slog.LevelDebug)
	default:
		warnings = writer(slog.LevelDebug)
	}
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(infos, warnings, io.Discard))
}

// onlyJSON reports whether the user has asked for JSON on the outputs of the process. Scripts then
// parse each line, also on a terminal.
func onlyJSON(cfg cairn.Config) bool {
	return cfg.LogFormat == config.LogFormatJSON && (len(cfg.LogOutputs) == 0 ||
		slices.ContainsFunc(cfg.LogOutputs, func(output string) bool {
			return !logging.IsFile(output) && output != logging.Journal
		}))
}

// tellPerson repeats as plain text why the server ends: the reason can have commands to paste.
func tellPerson(cfg cairn.Config, what string, cause error) {
	if !onlyJSON(cfg) {
		logging.Tell(os.Stderr, failureText(what, cause))
	}
}

// announce logs what the operator must learn with each --log-level.
func announce(cfg cairn.Config, message string) {
	if cfg.Logger.Enabled(context.Background(), slog.LevelWarn) {
		cfg.Logger.Warn(message)
	} else {
		cfg.Logger.Error(message)
	}
}
