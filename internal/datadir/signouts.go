package datadir

// The file with the JWTs that their users have ended (docs/format/datadir.md).
const signOutsFile = "sign-outs"

var signOutsForm = summed{"sign-outs 1", "\n"}

// maxSignOutsFile is its largest size in bytes. Each of up to 10,000 sign-outs takes up to 86.
const maxSignOutsFile = 1 << 20

// SignOuts returns what SaveSignOuts has stored, or nothing.
func (d Dir) SignOuts() (texts []string, _ error) {
	path, err := d.memberFile(signOutsFile)
	if err != nil {
		return nil, err
	}
	if err := signOutsForm.readUpTo(d, path, maxSignOutsFile, &texts); err != nil {
		return nil, err
	}
	return texts, nil
}

// SaveSignOuts stores the texts of sign-outs. Without any, there is no file.
func (d Dir) SaveSignOuts(texts []string) error {
	if len(texts) == 0 {
		return d.removeMemberFile(signOutsFile)
	}
	return signOutsForm.writeMember(d, signOutsFile, texts)
}
