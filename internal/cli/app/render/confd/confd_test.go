package confd

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/packet"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
)

// store is a Source in which each key has the lease 7.
type store map[string]string

func (s store) Below(_ context.Context, key string) (kvs []*client.KeyValue, _ error) {
	for i, k := range slices.Sorted(maps.Keys(s)) {
		if strings.HasPrefix(k, strings.TrimSuffix(key, "/")+"/") {
			kvs = append(kvs, &client.KeyValue{Key: []byte(k), Value: []byte(s[k]), Lease: 7,
				ModRevision: int64(i)})
		}
	}
	return kvs, nil
}

func (s store) Services(ctx context.Context, folder string) (kvs []*client.KeyValue, _ error) {
	if folder != "" {
		return s.Below(ctx, folder)
	}
	for _, k := range slices.Sorted(maps.Keys(s)) {
		kvs = append(kvs, &client.KeyValue{Key: []byte(k), Value: []byte(s[k]), Lease: 7})
	}
	return kvs, nil
}

func TestServicesListsEachService(t *testing.T) {
	keys := store{
		"web/b:1":                  `{"Addr":"b:1","Metadata":{"zone":"z"}}`,
		"web/a:1":                  `{"Addr":"a:1"}`,
		"/microservices/pay/n":     `{"id":"n","endpoints":["grpc://c:1"]}`,
		"config/web/color":         "blue",
		".cairn/instances/web/a:1": `{"Addr":"a:1"}`,
		"a\nb/d:1":                 `{"Addr":"d:1"}`,
	}
	const each = `}}{{.Name}}{{.Instances}} {{end}}`
	require.Equal(t, "/microservices/pay[c:1] web[a:1 b:1] \n"+
		`the instance "a\nb/d:1" is left out: the name of its service is no plain word`,
		run(t, keys, "", `{{range services`+each))
	require.Equal(t, "/microservices/pay[c:1] ",
		run(t, keys, "", `{{range services "/microservices/"`+each))
	require.Contains(t, run(t, keys, "", `{{services "a" "b"}}`), "one prefix")

	const lease = 0xabc
	candidate := &client.KeyValue{Key: []byte("primary/abc"), Value: []byte("a:1"), Lease: lease}
	require.False(t, IsInstance(candidate, "", true), "an election is no service")
}

// leasedKeys gives each key its own lease.
type leasedKeys struct {
	store
	leases map[string]int64
}

func (s leasedKeys) Services(ctx context.Context, folder string) ([]*client.KeyValue, error) {
	kvs, err := s.store.Services(ctx, folder)
	for _, kv := range kvs {
		kv.Lease = s.leases[string(kv.Key)]
	}
	return kvs, err
}

func TestServicesListsNoSettingAndNoCandidate(t *testing.T) {
	keys := leasedKeys{store{"web/a:1": `{"Addr":"a:1"}`, "web/b:1": `{"Addr":"b:1"}`,
		"config/redis": `{"addr":"c:1"}`, "primary/abc": "d:1"},
		map[string]int64{"web/a:1": 7, "primary/abc": 0xabc}}
	all, err := load(t, map[string]string{"conf.d/a.toml": head,
		"templates/t": `{{range services}}{{.Name}}{{.Instances}}{{end}}`})
	require.NoError(t, err)
	text, _, err := all[0].Execute(t.Context(), keys)
	require.NoError(t, err)
	require.Equal(t, "web[a:1 b:1]", string(text))
}

func (s store) Tree(ctx context.Context, key string) ([]*client.KeyValue, bool, error) {
	kvs, err := s.Below(ctx, key)
	if value, ok := s[key]; ok {
		kvs = slices.Insert(kvs, 0, &client.KeyValue{Key: []byte(key), Value: []byte(value)})
	}
	return kvs, false, err
}

func load(t *testing.T, files map[string]string) ([]*Resource, error) {
	dir := t.TempDir()
	for name, text := range files {
		name = filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		text = strings.ReplaceAll(text, "DIR", dir)
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	return Load(dir)
}

const head = "[template]\nsrc = 't'\ndest = 'out'\n"

// run returns the result of a template, or its error.
func run(t *testing.T, keys store, settings, template string, more ...string) string {
	files := map[string]string{"conf.d/a.toml": head + settings, "templates/t": template}
	for pair := range slices.Chunk(more, 2) {
		files[pair[0]] = pair[1]
	}
	all, err := load(t, files)
	require.NoError(t, err)
	text, warnings, err := all[0].Execute(t.Context(), keys)
	if err != nil {
		return err.Error()
	}
	return strings.Join(append([]string{string(text)}, warnings...), "\n")
}

var sample = store{"/top": "t", "/a": "root", "/a/x": "2", "/a/yy": "1", "/a/d/1": "p",
	"/a/d/2/z": "q", "/a-b/c": "n", "/a//e": "clean", "/json": `{"n":1,"l":["u"]}`}

// The expected texts are those of confd 0.16.
var results = map[string]string{
	`{{getv "/a/x"}} {{getv "/no" "d"}} {{getv "/a/x" "d"}} {{get "/a/e"}}`: "2 d 2 {/a/e clean}",

	`{{exists "/a"}} {{exists "/a/d"}} {{exists "a"}}`:               "true false false",
	`{{gets "/a/*"}} {{(gets "/a/?").Len}} {{gets "/no/*"}}`:         "[{/a/e clean} {/a/x 2} {/a/yy 1}] 2 []",
	`{{getvs "/a/*"}} {{getvs "/*/[cx]"}} {{getvs "/top"}}`:          "[1 2 clean] [2 n] [t]",
	`{{ls "/a"}} {{ls "/a/"}} {{ls "/a/x"}} {{ls "/no"}}`:            "[a d e x yy] [d e x yy] [x] []",
	`{{ls "/"}} {{lsdir "/"}} {{ls ""}} {{ls "a"}}`:                  "[a json top] [] [] []",
	`{{lsdir "/a"}} {{lsdir "/a/d/"}} {{lsdir "/a/x"}}`:              "[d] [2] []",
	`{{reverse (ls "/a/d")}} {{reverse (gets "/a/?")}}`:              "[2 1] [{/a/e clean} {/a/x 2}]",
	`{{reverse (sortKVByLength (gets "/a/[xy]*"))}}`:                 "[{/a/yy 1} {/a/x 2}]",
	`{{sortByLength (split "ccc,a,bb" ",")}}`:                        "[a bb ccc]",
	`{{$j := json (getv "/json")}}{{$j.n}} {{$j.l}} {{$j.x}}`:        "1 [u] <no value>",
	`{{jsonArray "[1,\"a\"]"}} {{(map "k" 1).k}}`:                    "[1 a] 1",
	`{{base "/a/b"}} {{dir "/a/b"}} {{join (ls "/a/d") "+"}}`:        "b /a 1+2",
	`{{toUpper "a"}}{{toLower "B"}} {{contains "ab" "b"}}`:           "Ab true",
	`{{replace "aaa" "a" "b" 2}} {{trimSuffix "a.b" ".b"}}`:          "bba a",
	`{{base64Encode "a"}} {{base64Decode "YQ=="}}`:                   "YQ== a",
	`{{add 7 2}} {{sub 7 2}} {{mul 7 2}} {{div 7 2}}`:                "9 5 14 3",
	`{{mod (atoi "7") 2}} {{parseBool "T"}}`:                         "1 true",
	`{{seq 2 4}} {{seq 2 1}} {{gt datetime.Year 2000}}`:              "[2 3 4] [] true",
	`{{getenv "SET" "d"}} {{getenv "UNSET" "d"}}.{{getenv "UNSET"}}`: "v d.",
	`{{fileExists "."}} {{fileExists "missing"}}`:                    "true false",
}

func TestFunctionsOfConfd(t *testing.T) {
	t.Setenv("SET", "v")
	t.Setenv("UNSET", "")
	for template, want := range results {
		assert.Equal(t, want, run(t, sample, "keys = ['/']", template), template)
	}
}

func TestErrorsOfTemplatesNameTheCause(t *testing.T) {
	for template, want := range map[string]string{
		`{{getv "/a/no"}}`:     `the key "/a/no" does not exist`,
		`{{getv "/top"}}`:      `add "/top" to the keys`,
		`{{getv "a/x"}}`:       `write the key "a/x" as "/a/x"`,
		`{{gets "/no/["}}`:     "syntax error in pattern",
		"\n{{nothing}}":        `t:2: function "nothing" not defined`,
		`{{div 1 0}}`:          "divide by zero",
		`{{seq 1 9000000000}}`: "seq gives at most",
		`{{seq 3 1}}`:          "the lower number first",
		`{{map "a"}}`:          "pairs of a text and a value",
		`{{cgetv "/a/x"}}`:     "secret_keyring",
		`{{service ""}}`:       "name of the service is empty",
	} {
		assert.Contains(t, run(t, sample, "keys = ['/a']", template), want)
	}
}

func TestPrefixes(t *testing.T) {
	const all = `{{gets "/*"}}{{gets "/*/*"}}`
	for _, prefix := range []string{"/a", "a", "/a/"} {
		settings := "keys = ['x', '/d/1', '/d/1/']\nprefix = '" + prefix + "'"
		require.Equal(t, "[{/x 2}][{/d/1 p}]", run(t, sample, settings, all))
	}
	require.Equal(t, "[{/c n}][]", run(t, sample, "keys = ['/']\nprefix = '/'", all,
		"confd.toml", "backend = 'etcdv3'\nprefix = '/a-b'"))
}

func TestResourcesAsPeopleSaveThem(t *testing.T) {
	all, err := load(t, map[string]string{
		"conf.d/a.toml": "\ufeff[Template]\r\nSrc = 't'\r\ndest = 'a'\r\nowner = 'x'\r\n" +
			"mode = '0640'\r\nuid = 5\r\ncheck_cmd = 'test {{ .src }}'",
		"conf.d/sub/b.toml": head, "conf.d/..2030/b.toml": head, "conf.d/c.toml.bak": "broken",
	})
	require.NoError(t, err)
	require.Len(t, all, 2)
	require.Equal(t, fs.FileMode(0o640), *all[0].Mode)
	require.Equal(t, []int{5, -1}, []int{all[0].UID, all[0].GID})
	line, err := all[0].CheckLine("staged")
	require.NoError(t, err)
	require.Equal(t, "test staged", line)

	all, err = load(t, map[string]string{"confd.toml": "sync-only = true",
		"conf.d/a.toml": head + "reload_cmd = 'x'"})
	require.NoError(t, err)
	require.Empty(t, all[0].ReloadCmd)

	for want, files := range map[string]map[string]string{
		"a.toml, line 4":     {"conf.d/a.toml": head + "keys = [/a]"},
		"needs src and dest": {"conf.d/a.toml": "[template]\nsrc = 't'"},
		"is no octal number": {"conf.d/a.toml": head + "mode = 'rw'"},
		"check_cmd":          {"conf.d/a.toml": head + "check_cmd = '{{'"},
		"both write out":     {"conf.d/a.toml": head, "conf.d/b.toml": head},
		"noop = true":        {"conf.d/a.toml": head, "confd.toml": "noop = true"},
		"there is no file":   {"a.toml": head},
	} {
		_, err := load(t, files)
		assert.ErrorContains(t, err, want)
	}
}

func TestServiceKnowsEachLayout(t *testing.T) {
	keys := store{
		"web/h:1":           `{"Addr":"h:1","Metadata":{"zone":"a"}}`,
		"web/kratos":        `{"id":"kratos","endpoints":["http://h:2?isSecure=false","grpc://h:9"]}`,
		"web/h:3":           `{"address":"h:3","weight":10}`,
		"web/micro":         `{"nodes":[{"id":"micro","address":"h:4"}]}`,
		"web/7":             "h:5",
		"web/id":            "[::1]:6",
		"web/restarted":     `{"Addr":"h:1","Metadata":{"zone":"b"}}`,
		"web/unix:/s":       `{"Addr":"unix:/s"}`,
		"web/h:8/drained":   "",
		"web/admin/h:9":     `{"Addr":"h:9"}`,
		"web/setting":       "blue",
		"web2/another:1234": `{"Addr":"another:1234"}`,
	}
	require.Equal(t, "[[::1]:6 h:1 h:2 h:3 h:4 h:5 unix:/s] []",
		run(t, keys, "prefix = '/p'", `{{service "web"}} {{service "none"}}`))
	require.Equal(t, "::1,6,1 h,1,1b h,2,2 h,3,1 h,4,1 h,5,1 ,,1 ", run(t, keys, "",
		`{{range service "web"}}{{.Host}},{{.Port}},{{len .Addresses}}`+
			`{{index .Metadata "zone"}} {{end}}`))
}

type fakeDNS struct{}

func (fakeDNS) LookupIP(_ context.Context, network, host string) ([]net.IP, error) {
	if host != "known" {
		return nil, &net.DNSError{Err: "no answer", Name: host, IsNotFound: host != "broken"}
	}
	all := []net.IP{net.IPv6loopback, net.IPv4(127, 0, 0, 2), net.IPv4(127, 0, 0, 10)}
	return map[string][]net.IP{"ip": all, "ip4": all[1:], "ip6": all[:1]}[network], nil
}

func (fakeDNS) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	if name != "n" {
		return "", nil, &net.DNSError{Err: "no answer", Name: name, IsNotFound: name != "broken"}
	}
	return "", []*net.SRV{{Target: "b.", Port: 1}, {Target: "a.", Port: 2}}, nil
}

func TestAFailedLookupFailsTheTemplate(t *testing.T) {
	system := resolver
	resolver = fakeDNS{}
	t.Cleanup(func() { resolver = system })
	for _, call := range []string{"lookupIP", "lookupIPV4", "lookupIPV6", `lookupSRV "s" "tcp"`} {
		require.Contains(t, run(t, nil, "", "{{"+call+` "broken"}}`), "lookup broken: no answer")
		require.Equal(t, "[]", run(t, nil, "", "{{"+call+` "missing"}}`))
	}
}

func TestAnAddressOfTheOtherVersionIsNoFailure(t *testing.T) {
	require.Equal(t, "[127.0.0.1] []",
		run(t, nil, "", `{{lookupIPV4 "127.0.0.1"}} {{lookupIPV6 "127.0.0.1"}}`))
}

func TestLookupsAreSorted(t *testing.T) {
	system := resolver
	resolver = fakeDNS{}
	t.Cleanup(func() { resolver = system })
	require.Equal(t, "[127.0.0.10 127.0.0.2 ::1] [127.0.0.10 127.0.0.2] [::1] [] a.2b.1",
		run(t, nil, "", `{{lookupIP "known"}} {{lookupIPV4 "known"}} {{lookupIPV6 "known"}} `+
			`{{lookupIP "other"}} {{range lookupSRV "s" "tcp" "n"}}{{.Target}}{{.Port}}{{end}}`))
}

func TestEncryptedValues(t *testing.T) {
	quick := &packet.Config{Algorithm: packet.PubKeyAlgoEdDSA}
	owner, err := openpgp.NewEntity("test", "", "", quick)
	require.NoError(t, err)
	var ring, message bytes.Buffer
	armored, err := armor.Encode(&ring, openpgp.PrivateKeyType, nil)
	require.NoError(t, err)
	require.NoError(t, errors.Join(owner.SerializePrivate(armored, nil), armored.Close()))
	encrypted, err := openpgp.Encrypt(&message, []*openpgp.Entity{owner}, nil, nil, nil)
	require.NoError(t, err)
	packed := gzip.NewWriter(encrypted)
	_, err = packed.Write([]byte("secret"))
	require.NoError(t, errors.Join(err, packed.Close(), encrypted.Close()))

	keys := store{"/s/a": base64.StdEncoding.EncodeToString(message.Bytes()), "/plain": "text"}
	withRing := func(template string) string {
		return run(t, keys, "keys = ['/']", template, "ring", ring.String(),
			"confd.toml", "secret_keyring = 'DIR/ring'")
	}
	require.Equal(t, "secret {/s/a secret} [{/s/a secret}] [secret]",
		withRing(`{{cgetv "/s/a"}} {{cget "/s/a"}} {{cgets "/s/*"}} {{cgetvs "/s/*"}}`))
	require.Contains(t, withRing(`{{cgetv "/plain"}}`), "decrypt the value")
}

func TestAParserKeepsItsValueOutOfTheError(t *testing.T) {
	for _, parser := range []string{"atoi", "parseBool", "json", "jsonArray", "base64Decode"} {
		got := run(t, store{"/a": "hunter2"}, "keys = ['/a']", `{{getv "/a" | `+parser+`}}`)
		assert.Contains(t, got, "error calling "+parser)
		assert.NotContains(t, got, "hunter2")
	}
}

func TestAnInterruptedLookupIsNoEmptyList(t *testing.T) {
	system := resolver
	resolver = fakeDNS{}
	t.Cleanup(func() { resolver = system })
	all, err := load(t, map[string]string{"conf.d/a.toml": head, "templates/t": `{{lookupIP "x"}}`})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, _, err = all[0].Execute(ctx, store{})
	require.ErrorIs(t, err, context.Canceled)
}
