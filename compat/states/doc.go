// Package states compares what clients get from cairn and from etcd while one member of three
// starts, stops or cannot serve. A row fails if cairn loses a kind of call that etcd serves.
//
// TestProcedures does the same for whole procedures of an operator, and also checks the answers.
package states
