//go:build e2e && unix

package docs

import "testing"

const fromGitPage = "cookbook/configuration-from-git.md"

// The page waits for the answers of a real nginx: blue, green after the apply, blue after the undo.
func TestConfigurationFromGit(t *testing.T) {
	t.Parallel()
	runPage(t, fromGitPage, emptyServer+`
export PATH=$PATH:/usr/sbin GIT_CONFIG_GLOBAL=$PWD/gitconfig GIT_CONFIG_NOSYSTEM=1
git config --global user.name test
git config --global user.email test@example.com
nginx -v
`, "")
}
