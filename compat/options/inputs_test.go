package options

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// input is one way to start a server.
type input struct {
	args []string
	env  []string
	file string // the text of configFile
	// option and value are set if the input is generated.
	option string
	value  string
}

func (in input) String() string {
	if in.file != "" {
		return fmt.Sprintf("file %q", in.file)
	}
	return fmt.Sprintf("%q", slices.Concat(in.env, in.args))
}

const configFile = "config.yaml"

func file(text string) input {
	return input{args: []string{"--config-file", configFile}, file: text}
}

// line makes an input of variables and flags.
func line(text string) (in input) {
	for word := range strings.FieldsSeq(text) {
		if strings.HasPrefix(word, "ETCD_") {
			in.env = append(in.env, word)
		} else {
			in.args = append(in.args, word)
		}
	}
	return in
}

const suite = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"

// words has the values of the options that have a syntax of their own, separated by |.
var words = map[string]string{
	"auth-token":                "simple|jwt,sign-method=HS256,priv-key=k,ttl=",
	"auto-compaction-mode":      "periodic|revision|Revision",
	"auto-compaction-retention": "0|1|+2|08|30m|1.5h|-1|-1h|1d|x",
	"cipher-suites":             suite + "|" + suite + ",TLS_AES_128_GCM_SHA256|" + suite + ",|x",
	"cors":                      "*|http://a:1|http://b:1, https://a:2|http://a|%",
	"discovery-fallback":        "exit|proxy|x",
	"feature-gates": "SetMemberLocalAddr=true|SetMemberLocalAddr = 1 ,|AllAlpha=true|x=true|" +
		"AllAlpha=true,SetMemberLocalAddr=false|AllBeta|LeaseCheckpointPersist=true",
	"initial-cluster":       "default=http://localhost:2380|default=http://localhost:2380,b=http://b:1,",
	"initial-cluster-state": "new|existing|New",
	"log-format":            "json|console|JSON",
	"log-level":             "debug|WARN|Warning|dpanic|fatal|trace",
	"log-outputs":           "default|stderr,stderr|default,default|default,stderr|a.log,stderr|stderr,",
	"logger":                "zap|capnslog|x",
	"tls-max-version":       "TLS1.2|TLS1.3|tls1.3",
	"tls-min-version":       "TLS1.1|TLS1.2|TLS1.3",
	"v2-deprecation":        "not-yet|write-only|gone",
}

// valuesOf returns usual and odd values of a flag of etcd.
func valuesOf(f *flag.Flag) string {
	if w, ok := words[f.Name]; ok {
		return w
	}
	if strings.HasSuffix(f.Name, "-urls") {
		return "http://127.0.0.1:1|HTTP://localhost:1|http://[::1]:2, http://127.0.0.1:1|" +
			"http://0.0.0.0:1|http://a:1|http://127.0.0.1|http://127.0.0.1:|http://:1|unix://a:1|" +
			"unix:///a/b|http://127.0.0.1:1/|http://127.0.0.1:1,|127.0.0.1:1|http://a:70000"
	}
	var v any
	if g, ok := f.Value.(flag.Getter); ok {
		v = g.Get()
	} else if f.Name == "max-concurrent-streams" {
		v = 0
	}
	switch v.(type) {
	case bool:
		return "true|false|True|1|yes|No|ON|off|y|x"
	case int, int64, uint, uint64:
		return "0|1|150|-1|010|0x20|2_000|2e3|1.5|8GiB|2147483648|18446744073709551615|x"
	case time.Duration:
		return "0|7s|3s|1h30m|1ms|-1s|7000000000|6e10|1d"
	}
	return "a|b,a|a, b|名 字|2024-01-02|010|1.10|no"
}

// lists are the options that are lists in a file of etcd.
var lists = []string{"cipher-suites", "log-outputs", "client-cert-allowed-hostname",
	"peer-cert-allowed-cn", "peer-cert-allowed-hostname", "discovery-endpoints"}

// keyOf returns the place of an option in a file of etcd.
func keyOf(name string) []string {
	peer, ofPeers := strings.CutPrefix(name, "peer-")
	section := "client-transport-security"
	if ofPeers {
		section = "peer-transport-security"
	}
	switch peer {
	case "cert-file", "key-file", "client-cert-file", "client-key-file", "client-cert-auth",
		"trusted-ca-file", "auto-tls", "skip-client-san-verification":
		return []string{section, peer}
	case "cert-allowed-cn", "cert-allowed-hostname", "client-cert-allowed-hostname":
		return []string{section, peer[strings.Index(peer, "allowed"):]}
	case "crl-file":
		return []string{"PeerTLSInfo", "CRLFile"}
	case "client-crl-file":
		return []string{"ClientTLSInfo", "CRLFile"}
	}
	switch group, key, _ := strings.Cut(name, "-"); {
	case group == "socket":
		return []string{"socket-options", key}
	case group != "discovery", strings.HasPrefix(key, "srv"), key == "fallback":
		return []string{name}
	case key == "token":
		return []string{"discovery-config", key}
	case key == "user", key == "password":
		return []string{"discovery-config", "client", "auth",
			strings.Replace(key, "user", "username", 1)}
	case key == "endpoints", strings.Contains(key, "time"):
		return []string{"discovery-config", "client", key}
	default:
		return []string{"discovery-config", "client", "secure", key}
	}
}

// needs has the option without which another one is refused or has no effect.
var needs = map[string][2]string{
	"listen-client-urls":                {"advertise-client-urls", "http://127.0.0.1:2379"},
	"listen-peer-urls":                  {"name", "a"},
	"initial-advertise-peer-urls":       {"name", "a"},
	"discovery-srv-name":                {"discovery-srv", "a"},
	"distributed-tracing-address":       {"enable-distributed-tracing", "true"},
	"distributed-tracing-sampling-rate": {"enable-distributed-tracing", "true"},
}

// generated returns each value of each flag of etcd as a flag, as a variable and in two files.
func generated() (all []input) {
	newEtcdConfig().flags.VisitAll(func(f *flag.Flag) {
		if f.Name == "version" || f.Name == "config-file" {
			return
		}
		var args []string
		head := ""
		if n, ok := needs[f.Name]; ok {
			args, head = []string{"--" + n[0] + "=" + n[1]}, n[0]+": "+n[1]+"\n"
		}
		key := ""
		for depth, k := range keyOf(f.Name) {
			key += "\n" + strings.Repeat(" ", depth) + k + ":"
		}
		variable := "ETCD_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		for v := range strings.SplitSeq(valuesOf(f)+"|", "|") {
			plain := v
			if slices.Contains(lists, f.Name) {
				plain = "[" + v + "]"
			}
			for _, in := range []input{
				{args: append([]string{"--" + f.Name + "=" + v}, args...)},
				{args: args, env: []string{variable + "=" + v}},
				file(head + strings.ToUpper(key) + " " + plain),
				file(head + key + " " + strconv.Quote(v)),
			} {
				in.option, in.value = f.Name, v
				all = append(all, in)
			}
		}
	})
	return all
}

// combined are inputs with several options, or with more of the syntax of YAML. etcd takes them
// all.
var combined = []input{
	line("--name a --initial-cluster default=http://localhost:2380"),
	line("--listen-client-urls http://127.0.0.1:1 --advertise-client-urls="),
	line("--auto-compaction-mode revision --auto-compaction-retention 1h"),
	line("--auto-compaction-mode revision --auto-compaction-retention 1000"),
	line("--feature-gates LeaseCheckpointPersist=true --feature-gates LeaseCheckpoint=true"),
	line("--feature-gates SetMemberLocalAddr=false --feature-gates AllAlpha=true"),
	line("--discovery-token t --discovery-endpoints b:1,a:1"),
	line("--enable-log-rotation --log-outputs stderr,stdout --log-level error"),
	line(`--enable-log-rotation --log-outputs a.log --log-rotation-config-json {"maxage":-1}`),
	line("ETCD_EXPERIMENTAL_WARNING_APPLY_DURATION=1s ETCD_WARNING_APPLY_DURATION=2s"),
	line("ETCD_EXPERIMENTAL_MAX_LEARNERS=2 --max-learners 3"),
	line("ETCD_EXPERIMENTAL_MAX_LEARNERS=x ETCD_DEBUG=true ETCD_LOG_OUTPUT=a ETCD_VERSION=3"),
	file("name: a\nname: b"),
	file("name: a\nName: b"),
	file("\ufeffname: a\r\ndata-dir: d\r\n\r\n"),
	file("---\nname: a\n---\nname: b"),
	file("# nothing"),
	file(`{"name": "a", "max-txn-ops": 1e+06, "wal-dir": null}`),
	file("name: !!binary YQ==\ndata-dir: >-\n  a\n  b"),
	file("listen-client-urls: http://127.0.0.1:1"),
	file("listen-client-urls: http://0.0.0.0:1"),
	file("discovery-srv: a\ninitial-cluster: default=http://localhost:2380"),
	file("discovery-config: {token: t, client: {endpoints: ['a:1']}}"),
	file("proxy: false\nproxy-failure-wait: 0\nproxy-refresh-interval: 0\ndiscovery-proxy: a"),
	file("corrupt-check-time: 1\nexperimental-corrupt-check-time: 2\nconfig: {a: b}"),
	file("self-signed-cert-validity: 0\nclient-transport-security: {auto-tls: true}"),
	file("client-transport-security: {Client-Cert-Auth: on, allowed-cn: ['Example, Inc']}"),
	file("client-transport-security: {cert-file: a}\nclient-transport-security: {key-file: b}"),
	file("client-transport-security: &tls {cert-file: a, key-file: b}\n" +
		"peer-transport-security: {<<: *tls, key-file: c}"),
	file("name: a\n<<: [{name: b, wal-dir: b}, {wal-dir: c, data-dir: c}]"),
}
