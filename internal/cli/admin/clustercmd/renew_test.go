package clustercmd

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/cli/admin/clusterdir"
)

func mustRunCluster(t *testing.T, line string) string {
	t.Helper()
	out, err := runCluster(line)
	require.NoError(t, err, line)
	return out
}

func replaceIn(t *testing.T, file string, pairs ...string) {
	text := strings.NewReplacer(pairs...).Replace(filesHere(t)[file])
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
}

// verifyPair checks a certificate and its key against the content of a CA file.
func verifyPair(files map[string]string, pair, cas, host string) error {
	c, err := tls.X509KeyPair([]byte(files[pair+".crt"]), []byte(files[pair+".key"]))
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(cas))
	_, err = c.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err
}

func TestRenewFollowsTheAddressesOfTheFolders(t *testing.T) {
	s, _ := threeFolders(t)
	replaceIn(t, "a/cairn.yaml", "//a:", "//b:") // the address that b leaves
	replaceIn(t, "b/cairn.yaml", "//b:", "//[fd00::1]:")
	replaceIn(t, "b/backup.env", "//b:", "//[fd00::1]:")
	replaceIn(t, "c/cairn.yaml", "c:2379", "c:3000", "c:2380", "c:3001")
	_, err := s.dir.Renew()
	require.NoError(t, err)
	files := filesHere(t)
	for name, host := range map[string]string{"a": "b", "b": "fd00::1", "c": "c"} {
		require.NoError(t, verifyPair(files, name+"/server", files["ca/ca.crt"], host))
		require.NoError(t, verifyPair(files, name+"/server", files["ca/ca.crt"], "localhost"))
		require.NoError(t, verifyPair(files, name+"/peer", files["ca/peer-ca.crt"], host))
		require.Contains(t, files[name+"/cairn.yaml"],
			`"a=https://b:2380,b=https://[fd00::1]:2380,c=https://c:3001"`)
	}
	require.Error(t, verifyPair(files, "a/server", files["ca/ca.crt"], "a"))
	require.Contains(t, files["a/backup.env"], "=https://b:2379\n")
	const endpoints = "https://b:2379,https://[fd00::1]:2379,https://c:3000"
	require.Contains(t, files["admin.env"], "='"+endpoints+"'")
	require.Contains(t, files[filepath.FromSlash("clients/root/client.env")], "="+endpoints+"\n")

	listed := func(members string) (all []*pb.Member) {
		for _, text := range strings.Fields(members) {
			m, err := clusterdir.ParseMember(text)
			require.NoError(t, err)
			all = append(all, &pb.Member{Name: m.Name, PeerURLs: []string{m.PeerURL()},
				ClientURLs: []string{m.ClientURL()}})
		}
		return all
	}
	require.NoError(t, s.writeCurrent(listed("a=a b=b c=c"), nil, ""))
	require.Equal(t, files, filesHere(t), "the cluster does not know of the moves yet")
	require.Contains(t, s.String(), "still has the old address of c")

	// After the move, the cluster is right again.
	require.NoError(t, s.writeCurrent(listed("a=b b=fd00::1 c=c:3000"), nil, ""))
	require.NoError(t, s.writeCurrent(listed("a=b b=fd00::1 c=c:4000"), nil, ""))
	moves, err := s.dir.Renew()
	require.NoError(t, err)
	require.Empty(t, moves)
	require.Contains(t, filesHere(t)["a/cairn.yaml"], "c=https://c:4001")
}

func openHere(t *testing.T) *clusterdir.Dir {
	d := &clusterdir.Dir{Now: time.Now(), Days: 1, KeepShortClients: true}
	require.NoError(t, d.Open("."))
	return d
}

func TestEachStepOfANewCAWorksBesideTheStepBefore(t *testing.T) {
	_, members := threeFolders(t)
	first := filesHere(t)
	pairs := map[string]string{"a/server": "clients/root/ca.crt", "a/peer": "b/peer-ca.crt",
		"a/backup": "a/ca.crt", "clients/root/client": "c/ca.crt"}
	steps := [][2]string{{"trust", "switch"}, {"switch", "retire"}, {"retire", "trust"}}
	for _, step := range steps {
		before := filesHere(t)
		for _, wrong := range []string{step[1], "", "new"} {
			_, err := runCluster("renew . --ca=" + wrong)
			require.ErrorContains(t, err, step[0])
			require.Equal(t, before, filesHere(t))
		}
		mustRunCluster(t, "renew . --ca "+step[0])
		done := filesHere(t)
		out, err := runCluster("renew . --ca " + step[0])
		require.Equal(t, step[0] == "retire", err != nil)
		require.Contains(t, fmt.Sprint(out, err), "--ca "+step[1])
		require.Equal(t, done, filesHere(t), "the second run of %s changes nothing", step[0])
		_, err = openHere(t).Renew()
		require.NoError(t, err)
		added := clusterdir.Member{Name: step[0], Host: step[0], Port: 1}
		_, err = openHere(t).AddMember(added, members, nil)
		require.NoError(t, err)
		after := filesHere(t)
		for pair, cas := range pairs {
			require.NoError(t, verifyPair(before, pair, after[cas], ""), step, pair)
			require.NoError(t, verifyPair(after, pair, before[cas], ""), step, pair)
		}
		pairs[added.Name+"/peer"] = added.Name + "/peer-ca.crt"
	}
	last := filesHere(t)
	for pair, cas := range pairs {
		require.NoError(t, verifyPair(last, pair, last[cas], ""), pair)
		require.Error(t, verifyPair(first, pair, last[cas], ""), pair)
		require.NotEqual(t, first[pair+".key"], last[pair+".key"], pair)
	}
	require.Error(t, verifyPair(last, "clients/root/client", last["a/peer-ca.crt"], ""))
	token := regexp.MustCompile(`initial-cluster-token: \S+`).FindString
	require.Equal(t, token(first["a/cairn.yaml"]), token(last["retire/cairn.yaml"]))
}

// A step renames its files one by one. Here, it has got to the certificates, but to no key.
func TestAnInterruptedStepOfANewCAIsRepeated(t *testing.T) {
	threeFolders(t)
	require.NoError(t, os.MkdirAll("ca/.next", 0o700))
	require.NoError(t, os.WriteFile("ca/.next/ca.crt", nil, 0o600))
	mustRunCluster(t, "renew . --ca trust")
	for _, step := range []string{"switch", "retire"} {
		before := filesHere(t)
		mustRunCluster(t, "renew . --ca "+step)
		require.NoError(t, os.RemoveAll("ca/next"))
		require.NoError(t, os.Mkdir("ca/next", 0o700))
		for name, content := range before {
			if strings.HasSuffix(name, ".key") || strings.HasPrefix(name, "ca/next/") {
				require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
			}
		}
		mustRunCluster(t, "renew . --ca "+step)
		after := filesHere(t)
		require.NoError(t, verifyPair(after, "a/peer", after["b/peer-ca.crt"], ""), step)
		require.NoError(t, verifyPair(after, "ca/ca", after["a/ca.crt"], ""), step)
	}
}

func TestCAsThatTheOperatorHasReplaced(t *testing.T) {
	t.Chdir(t.TempDir())
	member := " --member a=" + ports.Free(t)
	mustRunCluster(t, "new old"+member)
	mustRunCluster(t, "new prod"+member)
	require.NoError(t, os.Rename("prod/ca", "new-ca"))
	require.NoError(t, os.Rename("old/ca", "prod/ca"))
	t.Chdir("prod")
	add := func() error {
		d := openHere(t)
		_, err := d.AddMember(clusterdir.Member{Name: "b", Host: "b", Port: 1}, d.Folders(), nil)
		return err
	}
	before := filesHere(t)
	for _, line := range []string{"renew .", "renew . --ca trust", "client . shop"} {
		_, err := runCluster(line)
		require.ErrorContains(t, err, "put the new ones into", line)
	}
	require.ErrorContains(t, add(), "put the new ones into")
	require.Equal(t, before, filesHere(t))

	for _, file := range []string{"ca.crt", "ca.key", "peer-ca.crt", "peer-ca.key"} {
		require.NoError(t, os.Rename("../new-ca/"+file, "ca/"+file))
	}
	mustRunCluster(t, "renew .")
	require.NoError(t, add())
}

func TestARotationKeepsACAThatTheOperatorHasAdded(t *testing.T) {
	threeFolders(t)
	other := t.TempDir() + "/other"
	mustRunCluster(t, "new "+other+" --member a=a")
	added, err := os.ReadFile(other + "/ca/ca.crt")
	require.NoError(t, err)
	own := filesHere(t)["a/ca.crt"]
	replaceIn(t, "a/ca.crt", own, own+string(added))
	for _, step := range []string{"trust", "switch", "retire"} {
		mustRunCluster(t, "renew . --ca "+step)
	}
	files := filesHere(t)
	require.Equal(t, files["ca/ca.crt"]+string(added), files["a/ca.crt"])
}

func TestRenewReadsTheFilesAsAMemberDoes(t *testing.T) {
	s, _ := threeFolders(t)
	const list = "a=https://a:2380,b=https://b:2380,c=https://c:2380"
	want := strings.Replace(filesHere(t)["a/cairn.yaml"], "//c:", "//new:", 1)
	replaceIn(t, "a/cairn.yaml", `"`+list+`"`, ">-\n  "+list)
	require.Contains(t, filesHere(t)["a/cairn.yaml"], ">-")
	replaceIn(t, "c/cairn.yaml", `: "https://c:2379"`, ":\n- https://new:2379\n- https://alias:2379",
		"//c:", "//new:")

	replaceIn(t, "b/cairn.yaml", "\nname:", "\n\tname:")
	before := filesHere(t)
	_, err := runCluster("renew .")
	require.ErrorContains(t, err, "begins with a tab")
	require.Equal(t, before, filesHere(t))

	replaceIn(t, "b/cairn.yaml", "\n", "\n#")
	_, err = runCluster("renew .")
	require.ErrorContains(t, err, "has no options")

	replaceIn(t, "b/cairn.yaml", "\t", "", "\n#", "\n")
	_, err = s.dir.Renew()
	require.NoError(t, err)
	require.Equal(t, want, filesHere(t)["a/cairn.yaml"])
	require.Contains(t, filesHere(t)["c/backup.env"], "https://new:2379")
}
