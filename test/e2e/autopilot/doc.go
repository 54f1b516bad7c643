// Package autopilot tests members that found their cluster, join it and replace each other. Each
// process keeps one command. Most tests need -long: run ".ci/run processes".
package autopilot
