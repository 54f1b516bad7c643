package runcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn/internal/cli/app/render"
	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/service"
)

const (
	defaultTTL = 10 // seconds, as that of "cairn lock"
	longestTTL = 24 * 60 * 60
	// defaultShutdownDelay outlasts the 2 s for which Traefik holds back a change.
	defaultShutdownDelay = 3 * time.Second
	// kitexShutdownDelay outlasts the 5 s between two reads of Kitex, which has no watch.
	kitexShutdownDelay = 6 * time.Second
)

// options are the arguments of the command.
type options struct {
	program     []string
	prefixes    []string
	files       []string
	folders     []*render.Mirror // of files
	allowed     []string
	identity    secrets.Identity
	watch       bool
	stopTimeout time.Duration
	environ     []string // that the program inherits
	examined    atomic.Pointer[examined]

	service       string
	addr          string
	health        string
	healthHost    string
	layout        string
	meta          []string
	ttl           int
	shutdownDelay time.Duration
}

// serviceFlags have no meaning without --service.
var serviceFlags = []string{"service", "addr", "health", "health-host", "layout", "meta", "ttl",
	"shutdown-delay"}

func (o *options) addFlags(flags *pflag.FlagSet) {
	flags.StringArrayVar(&o.prefixes, "env", nil, "make variables of the keys below this "+
		"`prefix`. Repeat it: a later prefix overrides an earlier one")
	flags.StringArrayVar(&o.files, "files", nil, "write the keys below a prefix into a folder "+
		"before each start, given as `PREFIX=DIR`; repeatable")
	flags.StringSliceVar(&o.allowed, "allow", nil, "let a key set the variable with this `name`, "+
		"although it can choose code, trust or a proxy")
	o.identity.AddFlag(flags)
	flags.BoolVar(&o.watch, "watch", false, "restart the program when its settings change")
	supervise.AddStopTimeout(flags, &o.stopTimeout, "kill the program if it has not ended this long "+
		"after its stop signal")
	flags.StringVar(&o.service, "service", "", "list the program as an instance of this `name`")
	flags.StringVar(&o.addr, "addr", "", "the `address` that callers get: HOST:PORT, or :PORT for "+
		"an address of this machine")
	flags.StringVar(&o.health, "health", "", "the health `check`: a path such as /healthz, or an "+
		"address with http://, https://, grpc://, grpcs:// or tcp:// (default: connect to --addr)")
	flags.StringVar(&o.healthHost, "health-host", "", "the host `name` that the check asks for, "+
		"if the program serves only certain names")
	flags.StringVar(&o.layout, "layout", keylayout.Endpoints, "write the keys that this `reader` "+
		"needs: "+strings.Join(keylayout.Writable(), ", "))
	flags.StringArrayVar(&o.meta, "meta", nil, "tell callers a version, a zone or a weight of the "+
		"instance, given as `KEY=VALUE`; repeatable")
	flags.IntVar(&o.ttl, "ttl", defaultTTL, "the `seconds` for which the instance stays listed "+
		"after this command was killed, or its machine has failed")
	flags.DurationVar(&o.shutdownDelay, "shutdown-delay", defaultShutdownDelay, "how long the "+
		"program keeps running after it has left the list, so that callers notice. Kitex gets "+
		kitexShutdownDelay.String())
}

// check finds the mistakes for which no cluster is needed, and sets the defaults of the layout.
func (o *options) check(cmd *cobra.Command) error {
	if err := o.parseFiles(); err != nil {
		return err
	}
	hasSettings := len(o.source().Prefixes) > 0
	needsService := slices.ContainsFunc(serviceFlags, cmd.Flags().Changed)
	switch {
	case len(o.program) > 0 && cmd.ArgsLenAtDash() != 0,
		len(o.program) == 0 && (!needsService || hasSettings):
		return errors.New("name the program behind --, as in: `cairn run --env app -- env`")
	case slices.Contains(o.prefixes, ""), !hasSettings && o.watch:
		return errors.New("give a prefix to --env or --files")
	case slices.ContainsFunc(o.allowed, isNoName):
		return errors.New("give --allow the name of one variable, as in: --allow JAVA_OPTS")
	case !hasSettings && !needsService:
		return errors.New("give a prefix to --env or --files, or a name to --service")
	case !needsService:
		return nil
	}
	if !cmd.Flags().Changed("shutdown-delay") && strings.EqualFold(o.layout, keylayout.Kitex) {
		o.shutdownDelay = kitexShutdownDelay
	}
	return o.checkService()
}

func (o *options) checkService() error {
	switch {
	case o.service == "" || o.addr == "":
		return errors.New("give --service and --addr, as in: --service web --addr :8080")
	case o.ttl < 1 || o.ttl > longestTTL:
		return fmt.Errorf("give --ttl from 1 to %d seconds", longestTTL)
	case o.shutdownDelay < 0:
		return errors.New("give --shutdown-delay of 0s or more")
	}
	instance, err := keylayout.Announce(o.layout, o.service, o.addr)
	if err != nil {
		return err
	}
	if _, err := instance.WithMetadata(o.meta); err != nil {
		return fmt.Errorf("--meta: %w", err)
	}
	instances := instance.Service + "/"
	if strings.EqualFold(o.layout, keylayout.Kratos) {
		instances = instance.Service // it reads without the slash
	}
	for i, prefix := range o.source().Prefixes {
		flag, result := "--env", "variables"
		if i >= len(o.prefixes) {
			flag, result = "--files", "files"
		}
		switch {
		case strings.HasPrefix(instance.Service+"/", prefix):
			return fmt.Errorf("the instances below %q would become %s of %s %s: keep the "+
				"settings below another prefix", instances, result, flag, prefix)
		case strings.HasPrefix(prefix, instances):
			return fmt.Errorf("callers read all keys below %q, and would take the settings of %s "+
				"%s for instances: give the service another name", instances, flag, prefix)
		}
	}
	_, err = o.healthCheck(instance.Addr)
	return err
}

// healthCheck returns the check of the instance at a HOST:PORT.
func (o *options) healthCheck(addr string) (service.Check, error) {
	scheme, _, _ := strings.Cut(o.addr, "://")
	return service.ParseCheck(o.health,
		service.Target{Addr: addr, TLS: scheme == "https" || scheme == "grpcs", Host: o.healthHost})
}
