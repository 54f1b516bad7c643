// Package libraries runs etcd's libraries for Java, Rust, Python and Node.js with cairn and with
// etcd, through faults. run.sh installs the libraries, and starts the tests.
//
// Each library has a driver: a program with the arguments ENDPOINTS CA USER PASSWORD. It reads
// lines "ID COMMAND KEY ARGUMENT...", runs the commands concurrently, and answers each one with
// "ID ok RESULT" or "ID error MESSAGE".
//
//	put KEY VALUE
//	get KEY               returns the value
//	swap KEY OLD NEW      a transaction; returns true or false
//	follow KEY            from now on, prints "event VALUE" for each change that a watch brings
//	register KEY          puts the key with a lease, and prints "renewed" after each renewal
//	lock KEY HOLDER       waits for the lock
//	unlock KEY HOLDER
//	campaign KEY HOLDER   waits for the victory
//	leader KEY            returns the holder
//	resign KEY HOLDER
//
// A driver prints "failed MESSAGE" for an error of a watch or of a renewal. It adds only what its
// library leaves to each program, such as a new watch or a new login.
package libraries
