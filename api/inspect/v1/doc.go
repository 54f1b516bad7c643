// Package inspectpb is the Inspect service: what a member of cairn knows about its cluster, its
// keys and its clients. Messages and calls are described in inspect.proto.
package inspectpb

//go:generate go run -C ../../../tools ./protogen api/inspect/v1/inspect.proto
//go:generate go run -C ../../../tools ./protogen api/inspect/v1/coordination.proto
//go:generate go run -C ../../../tools ./protogen api/inspect/v1/past.proto
