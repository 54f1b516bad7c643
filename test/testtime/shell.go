package testtime

import _ "embed"

// Shell is wait.sh, for a test that writes a script for bash.
//
//go:embed wait.sh
var Shell string
