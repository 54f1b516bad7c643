package main

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/cairn-kv/cairn/internal/config/flags"
)

const configUsage = `usage: cairn config check FILE

Checks the syntax of a configuration file, its values, and which options fit together, as a server does at
its start. It opens no certificates, log files or addresses. Files of etcd are accepted, too.
An unknown key or an empty file is an error here, and only a warning at a start.
`

// checkConfig runs the command config. The exit code is 0 if a server would read the whole file,
// 1 if not, and 2 for wrong arguments.
func checkConfig(args []string, stdout, stderr io.Writer) int {
	switch {
	case len(args) == 1 && (args[0] == "--help" || args[0] == "-h"),
		len(args) == 2 && (args[1] == "--help" || args[1] == "-h"):
		fmt.Fprint(stdout, configUsage)
		return 0
	case len(args) != 2 || args[0] != "check" || args[1] == "":
		fmt.Fprint(stderr, configUsage)
		return 2
	}
	opts, err := flags.Parse([]string{"--config-file", args[1]}, nil, stdout)
	if err == nil {
		err = opts.Config.Validate()
	}
	if err != nil {
		fmt.Fprintf(stderr, "cairn: %v\n", err)
		return 1
	}
	if opts.EmptyFile {
		fmt.Fprintf(stderr, "cairn: %s is empty, as a failed template leaves it. A member would "+
			"bootstrap a new cluster with the defaults. If you want that, write {} into it\n",
			args[1])
		return 1
	}
	// Warnings, such as unknown keys and options that have no effect.
	log := slog.New(slog.NewTextHandler(stderr, &slog.HandlerOptions{Level: slog.LevelWarn,
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}}))
	opts.Log(log)
	opts.Config.Warn(log)
	if len(opts.Unread) > 0 {
		fmt.Fprintf(stderr, "cairn: %s: a server would ignore %q: correct or remove these keys\n",
			args[1], opts.Unread)
		return 1
	}
	fmt.Fprintf(stdout, "%s is valid.\n", args[1])
	return 0
}
