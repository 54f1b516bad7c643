package flags

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/config"
)

// withoutEffect adds the options of etcd that tune what cairn does not have. Their values are only
// checked.
func (t *table) withoutEffect() {
	t.group = ""
	t.effect = ignored
	add := func(name string, v value) *option { return t.add(name, v, "") }
	add("snapshot-count", unsigned(new(10000)))
	add("max-snapshots", unsigned(new(5))).
		warning = "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8."
	add("max-wals", unsigned(new(5)))
	add("initial-election-tick-advance", boolean(new(true)))
	add("backend-batch-interval", duration(new(time.Duration)))
	add("backend-batch-limit", number(new(0)))
	add("backend-bbolt-freelist-type", text(new("map"))).
		formerly("experimental-backend-bbolt-freelist-type")
	add("bootstrap-defrag-threshold-megabytes", unsigned(new(0))).
		formerly("experimental-bootstrap-defrag-threshold-megabytes")
	add("compaction-batch-limit", number(new(1000))).
		formerly("experimental-compaction-batch-limit")
	add("compaction-sleep-interval", duration(new(10*time.Millisecond))).
		formerly("experimental-compaction-sleep-interval")
	add("v2-deprecation", text(new(""))).
		warning = "--v2-deprecation is deprecated and scheduled for removal in v3.8. " +
		"The default value is enforced, ignoring user input."
	add("socket-reuse-address", boolean(new(false))).
		in("socket-options", "reuse-address")
	add("socket-reuse-port", boolean(new(false))).
		in("socket-options", "reuse-port").
		warning = "--socket-reuse-port has no effect: two members must not share an address"
	add("unsafe-no-fsync", boolean(new(false))).
		warning = "--unsafe-no-fsync has no effect: a write is on disk before it is acknowledged"
	add("log-package-levels", text(new(""))).
		warning = "--log-package-levels is deprecated and has no effect: use --log-level"
	add("experimental-enable-v2v3", text(new(""))).
		warning = "--experimental-enable-v2v3 has no effect: the v2 API does not show keys of v3. " +
		"--v2-mirror-prefix shows keys of v2 to v3 clients"
}

// featureGates adds up the gates of several flags.
func featureGates(c *config.Config) value {
	given := ""
	return value{
		kind: kindText,
		get:  func() string { return given },
		set: func(s string) error {
			given += "," + s
			if err := c.ParseFeatures(given); !errors.Is(err, config.ErrGateMissing) {
				return err
			}
			return nil
		},
	}
}

// proxyMode also takes false, which is what tools for YAML make of off.
func proxyMode(p *string) value {
	return bound(kindText, p, same, func(s string) (string, error) {
		if strings.EqualFold(s, "false") || strings.EqualFold(s, "no") {
			return config.ProxyOff, nil
		}
		return s, nil
	})
}

// logger is the option that chose between two loggers in etcd 3.4. Who sets it expects etcd's log.
func logger(c *config.Config) value {
	return bound(kindText, new("zap"), same, func(s string) (string, error) {
		if s == "zap" || s == "capnslog" {
			c.LogFormat = cmp.Or(c.LogFormat, config.LogFormatJSON)
			return s, nil
		}
		return s, fmt.Errorf("unknown logger option %q: zap is expected", s)
	})
}

// requiredCA is how etcd 2 required certificates from clients or members (v2-http.md L-03).
func requiredCA(c *config.TLSConfig) value {
	v := text(new(""))
	v.set = func(s string) error {
		if s != "" {
			c.TrustedCAFile = s
			c.ClientCertAuth = true
		}
		return nil
	}
	return v
}

// onSwitch is a boolean that calls f when it is set.
func onSwitch(f func(on bool)) value {
	on := false
	v := boolean(&on)
	parse := v.set
	v.set = func(s string) error {
		err := parse(s)
		if err == nil {
			f(on)
		}
		return err
	}
	return v
}

// deprecation returns the warning of etcd 3.6 for a former name, or one like it.
func deprecation(o *option) string {
	if !strings.HasPrefix(o.name, "experimental-") {
		return fmt.Sprintf("--%s is deprecated. Use '--%s' instead.", o.name, o.successor)
	}
	v := "v"
	if strings.Contains(o.name, "compact-hash") || strings.Contains(o.name, "tracing") {
		v = ""
	}
	use := o.successor
	if formerGates[o.name] != "" {
		use += "=true"
	}
	return fmt.Sprintf("--%s is deprecated in %s3.6 and will be decommissioned in %s3.7. "+
		"Use '--%s' instead.", o.name, v, v, use)
}

// formerGates are options of etcd 3.5 and 3.6 that are feature gates now.
var formerGates = map[string]string{
	"experimental-compact-hash-check-enabled":        "CompactHashCheck",
	"experimental-initial-corrupt-check":             "InitialCorruptCheck",
	"experimental-enable-lease-checkpoint":           "LeaseCheckpoint",
	"experimental-enable-lease-checkpoint-persist":   "LeaseCheckpointPersist",
	"experimental-txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
	"experimental-stop-grpc-service-on-defrag":       "StopGRPCServiceOnDefrag",
	"experimental-set-member-localaddr":              "SetMemberLocalAddr",
}

// historicNames are options of etcd's first versions. etcd still accepts them, too.
var historicNames = []string{
	"cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force",
	"max-result-buffer", "max-retry-attempts", "peer-heartbeat-interval", "peer-election-timeout",
	"retry-interval", "snapshot", "v", "vv", "test.coverprofile", "test.outputdir",
}

// formerNames adds an option for each name that has a successor, or none.
func (t *table) formerNames(c *config.Config) {
	t.effect = renamed
	for _, o := range slices.Clone(t.options) {
		for _, name := range o.former {
			t.add(name, o.value, "").successor = o.name
		}
	}
	t.add("ca-file", requiredCA(&c.ClientTLS), "").
		in("client-transport-security", "ca-file").
		successor = "trusted-ca-file with --client-cert-auth"
	t.add("peer-ca-file", requiredCA(&c.PeerTLS), "").
		in("peer-transport-security", "ca-file").
		successor = "peer-trusted-ca-file with --peer-client-cert-auth"
	for _, name := range slices.Sorted(maps.Keys(formerGates)) {
		gate := formerGates[name]
		v := onSwitch(func(on bool) { c.SetFeatures(map[string]bool{gate: on}) })
		t.add(name, v, "").successor = "feature-gates=" + gate
	}
	debug := t.add("debug", onSwitch(func(on bool) {
		if on {
			c.LogLevel = "debug"
		}
	}), "")
	debug.successor, debug.flagOnly = "log-level=debug", true
	output := t.add("log-output", list(&c.LogOutputs), "")
	output.successor, output.flagOnly = "log-outputs", true
	t.effect = historic
	for _, name := range historicNames {
		v := text(new(""))
		v.kind = kindBoolean // it takes no argument
		t.add(name, v, "")
	}
}
