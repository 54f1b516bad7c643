package flags

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/config"
)

// withoutEffect adds the options of etcd that tune what cairn does not have. Their values are only
// checked.
func (t *table) withoutEffect() {
	t.group = ""
	t.effect = ignored
	add := func(name string, v value) *option { return t.add(name, v, "") }
	add("snapshot-count", number(new(10000)))
	add("max-snapshots", number(new(5)))
	add("max-wals", number(new(5)))
	add("initial-election-tick-advance", boolean(new(true)))
	add("backend-batch-interval", duration(new(time.Duration)))
	add("backend-batch-limit", number(new(0)))
	add("backend-bbolt-freelist-type", text(new("map")))
	add("bootstrap-defrag-threshold-megabytes", number(new(0))).
		formerly("experimental-bootstrap-defrag-threshold-megabytes")
	add("compaction-batch-limit", number(new(1000))).
		formerly("experimental-compaction-batch-limit")
	add("compaction-sleep-interval", duration(new(10*time.Millisecond))).
		formerly("experimental-compaction-sleep-interval")
	add("v2-deprecation", text(new("")))
	add("socket-reuse-address", boolean(new(false))).
		in("socket-options", "reuse-address")
}

// refusal is the error for a value that asks for something that cairn does not do. It is reported
// with the name of the option only, because no other value would be better.
type refusal struct{ why string }

func (r refusal) Error() string { return "not supported: " + r.why }

// refusedOptions adds the options of etcd that may only be false. Their help is the reason.
func (t *table) refusedOptions() {
	t.effect = refused
	add := func(name, why string) *option {
		v := boolean(new(false))
		parse := v.set
		v.set = func(s string) error {
			if err := parse(s); err != nil {
				return err
			}
			if v.get() == "true" {
				return refusal{why}
			}
			return nil
		}
		return t.add(name, v, why)
	}
	add("unsafe-no-fsync", "a write is always on disk before it is acknowledged")
	add("socket-reuse-port", "two members on one address would share its clients").
		in("socket-options", "reuse-port")
}

func featureGates(c *config.Config) value {
	given := ""
	return value{
		kind: kindText,
		get:  func() string { return given },
		set: func(s string) error {
			if err := c.ParseFeatures(s); err != nil {
				return err
			}
			given = s
			return nil
		},
	}
}

// logger is the option that chose between two loggers in etcd 3.4.
func logger() value {
	chosen := "zap"
	return bound(kindText, &chosen, same, func(s string) (string, error) {
		switch s {
		case "zap":
			return s, nil
		case "", "capnslog":
			return s, errors.New("--logger=capnslog is removed in v3.5: zap is expected")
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
		v := boolean(new(false))
		parse := v.set
		v.set = func(s string) error {
			if err := parse(s); err != nil {
				return err
			}
			c.SetFeatures(map[string]bool{gate: v.get() == "true"})
			return nil
		}
		t.add(name, v, "").successor = "feature-gates=" + gate
	}
	t.effect = historic
	for _, name := range historicNames {
		v := text(new(""))
		v.kind = kindBoolean // it takes no argument
		t.add(name, v, "")
	}
}
