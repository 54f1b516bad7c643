// Package examples runs the tests of a package whose examples need a server. The server is the
// built program: if the tests of the client imported it, "go mod tidy" of each user would download
// its libraries. Building takes seconds, so the examples run only with the build tag long. Their
// own files have no tag, because a tag would hide them from the Go documentation.
package examples
