package options

import (
	"slices"
	"strings"
)

// reason is a kind of difference that cairn has on purpose.
type reason struct {
	row      string // the beginning of its row in docs/spec/differences.md
	explains func(difference) bool
}

func oneOf(s string, all ...string) bool { return slices.Contains(all, s) }

var reasons = []reason{
	{"`--cors`, `--host-whitelist`", func(d difference) bool {
		return oneOf(d.name, "cors", "host-whitelist") && d.etcd == "*" && d.cairn == "" &&
			(d.value != "*" || d.name != d.option)
	}},
	{"`--max-concurrent-streams`", func(d difference) bool {
		return d.name == "max-concurrent-streams" && d.etcd == "4294967295" && d.cairn == "100000"
	}},
	{"`--raft-read-timeout`", func(d difference) bool {
		return strings.HasPrefix(d.option, "raft-") && (d.file != "" || d.value == "3s") &&
			(d.name != cairnRefuses || oneOf(d.value, "1d", "6e10")) // these are no durations
	}},
	{"`--discovery-fallback`", func(d difference) bool {
		return d.option == "discovery-fallback" && (d.file != "" || d.value == "proxy") &&
			(d.name != cairnRefuses || !oneOf(d.value, "", "exit", "proxy"))
	}},
	{"a key above `<<`", func(d difference) bool {
		return strings.HasPrefix(d.file, "name: a\n<<") && strings.HasPrefix(d.cairn, "a") &&
			oneOf(d.name, "name", "initial-cluster")
	}},
	{"a comma and a space", func(d difference) bool {
		return strings.HasSuffix(d.option, "allowed-cn") && d.name == cairnRefuses &&
			strings.Contains(d.value, ", ")
	}},
	{"`--max-request-bytes`", func(d difference) bool {
		return d.name == "max-request-bytes" && d.cairn == "1073741824"
	}},
	{"`--max-learners`", func(d difference) bool {
		return d.option == "max-learners" && oneOf(d.value, "0", "-1") && d.name != cairnRefuses
	}},
	{"a number above 2^63", func(d difference) bool {
		return d.etcd == "18446744073709551615" && d.cairn == "9223372036854775807"
	}},
	{"an advertised peer URL", func(d difference) bool {
		return d.option == "initial-advertise-peer-urls" && strings.Contains(d.cairn, "port")
	}},
	{"an empty value", func(d difference) bool {
		return d.option != "" && d.value == "" && (d.name == etcdRefuses ||
			d.file != "" && d.name == d.option && d.etcd == "" && d.name != "initial-cluster-token")
	}},
	{"spaces and empty items in a list", func(d difference) bool {
		return d.name == etcdRefuses && strings.HasSuffix(d.value, ",") ||
			d.value == "a, b" && normal(d.name, d.cairn) == "a,b" &&
				(slices.Contains(lists, d.name) || d.name == "host-whitelist") ||
			d.name == etcdRefuses && d.value == "default,default"
	}},
	{"a value of another type in the file", func(d difference) bool {
		return d.name == etcdRefuses && strings.Contains(d.etcd, "cannot unmarshal")
	}},
	{"more forms of values", func(d difference) bool {
		return d.name == etcdRefuses && oneOf(d.option+"="+d.value, "quota-backend-bytes=8GiB",
			"auto-compaction-retention=1d", "cors=http://a", "logger=capnslog",
			"v2-deprecation=not-yet", "max-request-bytes=8GiB")
	}},
	{"a negative number that is not used", func(d difference) bool {
		return d.name == etcdRefuses && d.value == "-1" && oneOf(d.option, "snapshot-count",
			"max-snapshots", "max-wals", "bootstrap-defrag-threshold-megabytes", "bcrypt-cost",
			"self-signed-cert-validity")
	}},
}
