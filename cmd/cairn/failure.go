package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/config/flags"
)

// readOptions reads the options of a server. Under the name etcd, the log is JSON on a terminal,
// too: test tools start etcd on one.
func readOptions(args []string) (*flags.Options, error) {
	opts, err := flags.Parse(args, os.Environ(), os.Stdout)
	asEtcd := strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe") == "etcd"
	if asEtcd && opts.Config.LogFormat == "" {
		opts.Config.LogFormat = config.LogFormatJSON
	}
	return opts, err
}

// reportFailure says why a server ends: in the log for scripts, and as plain text for people.
func reportFailure(cfg cairn.Config, what string, cause error) {
	logFatal(cfg, what, cause)
	tellPerson(cfg, what, cause)
}

// logFatal opens the log if necessary. Its options may be the cause of the failure.
func logFatal(cfg cairn.Config, what string, cause error) {
	if cfg.Logger == nil {
		cfg.LogLevel, cfg.EnableLogRotation = "", false
		log, err := cfg.OpenLog()
		if err != nil {
			cfg.LogOutputs = nil
			if log, err = cfg.OpenLog(); err != nil {
				return
			}
		}
		defer func() { _ = log.Close() }()
	}
	if !logging.ForPerson(cfg.Logger) {
		cfg.Logger.Log(context.Background(), logging.LevelFatal, what, "error", cause.Error())
	}
}
