// Package aging lets a secure cluster with an archive and a standby run for hours under a light
// load, and checks that its census stays level. It is the step "aging" of .ci/run.
//
//	go test -tags e2e ./test/e2e/aging -v -timeout 0 -aging.for 2h -aging.out DIRECTORY
//
// The machine may be busy with other work: elections and timeouts are no failures.
package aging
