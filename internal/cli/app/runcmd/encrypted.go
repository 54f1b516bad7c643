package runcmd

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/cli/app/apply/settings"
	"github.com/cairn-kv/cairn/internal/cli/app/render"
	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
)

// decryptVariables decrypts the keys of one --env. It refuses an encrypted file: its secrets would
// arrive in a variable that nobody reads, and the program would go on with other passwords.
func (o *options) decryptVariables(kvs []*mvccpb.KeyValue) ([]*mvccpb.KeyValue, error) {
	for _, kv := range kvs {
		key := string(kv.Key)
		isFile := slices.ContainsFunc(o.folders, func(folder *render.Mirror) bool {
			return strings.HasPrefix(key, folder.Prefix)
		})
		if fault := faultOfSecret(key, kv.Value); fault != "" && !isFile {
			return nil, fmt.Errorf("the key %q %s", key, fault)
		}
	}
	return o.identity.Decrypt(kvs)
}

// faultOfSecret says why a key cannot be a variable, or returns "".
func faultOfSecret(key string, value []byte) string {
	if secrets.HasSops(value) {
		return "is a file of sops, or a part of one: store the output of `sops -d` with " +
			"`cairn apply --expand`, and delete what is left of sops. If the program decrypts the " +
			"file, give it with --files"
	}
	if !secrets.IsEncrypted(value) {
		return ""
	}
	if strings.HasSuffix(key, secrets.Ending) {
		return "would give a variable that ends with _AGE: take .age out of its name, as " +
			"`cairn apply` does"
	}
	if format, _ := settings.FormatOf(path.Base(key)); format != nil {
		return "is an encrypted file of settings: give it to the program with --files, or encrypt " +
			"each value. If the program reads it from one variable, write _ for each dot in its name"
	}
	return ""
}
