// Package listeners calls each route of each port without a permission, and looks for planted data
// in the responses. table_test.go has the routes, and the exceptions with their reasons.
package listeners
