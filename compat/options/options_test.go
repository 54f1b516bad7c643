package options

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config/flags"
)

// settings has the value of each option, by the name of its flag.
type settings map[string]string

func readByCairn(in input) (settings, error) {
	o, err := flags.Parse(in.args, in.env, io.Discard)
	if err == nil {
		err = o.Config.Validate()
	}
	if err != nil {
		return nil, err
	}
	s, c := o.Settings(), &o.Config
	keep, err := c.Retention()
	s["auto-compaction-retention"] = (keep.Period + time.Duration(keep.Revisions)).String()
	s["feature-gates"] = fmt.Sprint(c.SetMemberLocalAddr)
	s["advertise-client-urls"] = cmp.Or(s["advertise-client-urls"], s["listen-client-urls"])
	if c.InitialCluster+c.Discovery.SRV+c.Discovery.Token == "" && !c.RequireInitialCluster {
		s["initial-cluster"] = c.Name + "=" +
			strings.ReplaceAll(s["initial-advertise-peer-urls"], ",", ","+c.Name+"=")
	}
	return s, err
}

// ifEmpty has what an empty value means to both servers.
var ifEmpty = settings{"log-format": "json", "log-level": "info", "log-outputs": "default",
	"tls-min-version": "TLS1.2", "discovery-fallback": "exit"}

// normal gives values with the same meaning the same text.
func normal(name, v string) string {
	if d, err := time.ParseDuration(v); err == nil && v != "0" {
		return d.String()
	}
	v = cmp.Or(v, ifEmpty[name])
	listen := strings.HasPrefix(name, "listen-")
	if listen && strings.HasSuffix(v, ":") {
		v += "0"
	}
	if listen || slices.Contains(lists, name) || strings.HasPrefix(name, "initial-adv") ||
		name == "cors" || name == "host-whitelist" || name == "initial-cluster" {
		return strings.Join(slices.Compact(slices.Sorted(strings.SplitSeq(v, ","))), ",")
	}
	return v
}

// difference is one thing that the servers make of an input in different ways.
type difference struct {
	input
	name  string // of a setting, or etcdRefuses or cairnRefuses
	etcd  string // value or error
	cairn string
}

const (
	etcdRefuses  = "only etcd refuses"
	cairnRefuses = "only cairn refuses"
)

func compare(t *testing.T, in input) (all []difference) {
	if in.file != "" {
		_ = os.Remove(configFile) // some file systems sync a file that is truncated
		require.NoError(t, os.WriteFile(configFile, []byte(in.file), 0o600))
	}
	etcd, etcdErr := readByEtcd(in)
	cairn, cairnErr := readByCairn(in)
	if in.option == "" {
		assert.NoError(t, etcdErr, in.String())
	}
	switch {
	case etcdErr != nil && cairnErr == nil:
		return []difference{{in, etcdRefuses, etcdErr.Error(), ""}}
	case etcdErr == nil && cairnErr != nil:
		return []difference{{in, cairnRefuses, "", cairnErr.Error()}}
	}
	for _, name := range slices.Sorted(maps.Keys(cairn)) {
		if e, ok := etcd[name]; ok && e != cairn[name] &&
			normal(name, e) != normal(name, cairn[name]) {
			all = append(all, difference{in, name, e, cairn[name]})
		}
	}
	return all
}

// TestOptions compares only the settings that both servers report.
func TestEachFlagIsComparedOrHasNoEffect(t *testing.T) {
	page, err := os.ReadFile("../../docs/spec/differences.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "## Flags without an effect")
	table, _, _ = strings.Cut(table, "\n## ")
	etcd, err := readByEtcd(line("--log-level error"))
	require.NoError(t, err)
	cairn, err := readByCairn(input{})
	require.NoError(t, err)
	newEtcdConfig().flags.VisitAll(func(f *flag.Flag) {
		_, ofEtcd := etcd[f.Name]
		_, ofCairn := cairn[f.Name]
		assert.True(t, ofEtcd && ofCairn || oneOf(f.Name, "version", "config-file") ||
			strings.Contains(table, "`--"+f.Name+"`"), f.Name)
	})
}

// Both servers have the same settings, or both refuse, or the page about compatibility says why
// not.
func TestOptions(t *testing.T) {
	page, err := os.ReadFile("../../docs/spec/differences.md")
	require.NoError(t, err)
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // each logger of etcd takes half a megabyte
	t.Chdir(t.TempDir())
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	require.NoError(t, err)
	stderr := os.Stderr
	os.Stderr = null // for the log of etcd
	defer func() { os.Stderr, _ = stderr, null.Close() }()

	inputs, used := append(generated(), combined...), map[string]int{}
	for _, in := range inputs {
		for _, d := range compare(t, in) {
			i := slices.IndexFunc(reasons, func(r reason) bool { return r.explains(d) })
			if i < 0 {
				t.Errorf("%v: %s: etcd %q, cairn %q", in, d.name, d.etcd, d.cairn)
				continue
			}
			used[reasons[i].row]++
		}
	}
	t.Logf("%d inputs; differences by reason: %v", len(inputs), used)
	for _, r := range reasons {
		if used[r.row] == 0 || !strings.Contains(string(page), "\n| "+r.row) {
			t.Errorf("%q explains nothing, or begins no row of differences.md", r.row)
		}
	}
}
