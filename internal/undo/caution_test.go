package undo

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/checks"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

func TestWhichEncryptedObjectsMayHaveTheirOwnerInThePlan(t *testing.T) {
	// A "+" marks a revived object, and a "?" an encrypted one.
	for plan, want := range map[string]string{
		"+secrets/a/x?":               "",
		"+secrets/a/x? +secrets/b/x?": "",
		"+secrets/a/x? jobs/a/x":      "",
		"+secrets/a/x +jobs/a/x":      "",
		"+secrets/a/x? +jobs/a/x":     "a",
		"secrets/a/x? +jobs/a/x":      "a",
		"+secrets/a/x? +namespaces/a": "a",
		"+secrets/a/x? +b.io/cs/x":    "a",
		"+b.io/cs/a/x? +b.io/cs/a/y?": "a",
		"+b.io/cs/a/x? +b.io/cs/a/y? +" + kube.Definitions + "/cs.b.io": "",
	} {
		planned, revived := map[kube.Key]checks.Value{}, map[kube.Key]bool{}
		for word := range strings.FieldsSeq(plan) {
			k := kube.DefaultRoot.Parse(kube.DefaultRoot.Key(strings.Trim(word, "+?")))
			planned[k], revived[k] = checks.Read([]byte("{}")), word[0] == '+'
			if strings.HasSuffix(word, "?") {
				planned[k] = checks.Read([]byte("k8s:enc:aescbc:v1:key1:x"))
			}
		}
		require.Equal(t, want, namespaceWithHiddenOwners(planned, revived), plan)
	}
}
