// Package examples runs the tests of a package whose examples need a server. Linking the server
// takes seconds for each package, so the examples run only with the build tag long. Their own files
// have no tag, because a tag would hide them from the Go documentation.
package examples
