// Package guide runs the pages of the manual that need a real etcd, and checks their output. The
// tests in docs run the other pages.
package guide
