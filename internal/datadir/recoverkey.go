package datadir

import "bytes"

// recoverKeyFile has the public key of a running "cairn recover" (docs/format/progress.md). Whoever
// can write it can also read the data, so the member obeys that command.
const recoverKeyFile = "recover-key"

var recoverKeyForm = summed{name: "recover-key 1"}

// RecoverKey returns nil if there is no valid key.
func (d Dir) RecoverKey() (key []byte) {
	if recoverKeyForm.readMember(d, recoverKeyFile, &key) != nil {
		return nil
	}
	return key
}

// PutRecoverKey replaces the key, until remove is called. The key of a killed command stays until
// the next one, and is useless: its private part was only in memory.
func (d Dir) PutRecoverKey(key []byte) (remove func(), _ error) {
	return func() {
		path, err := d.memberFile(recoverKeyFile)
		if err == nil && bytes.Equal(d.RecoverKey(), key) {
			_ = d.fs().Remove(path)
		}
	}, recoverKeyForm.writeMember(d, recoverKeyFile, key)
}
