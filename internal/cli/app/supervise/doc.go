// Package supervise starts the programs of "run", "lock", "queue work" and "render". Under cairn, a
// program behaves as it does without it. docs/guide/programs.md has this contract for users.
//
// # Signals
//
// SIGTERM, SIGINT and SIGQUIT stop the program. So does SIGHUP when the terminal has gone. Each
// other signal that people send is passed on to the first process. See effectOf.
//
// # Stop
//
// The first process gets the signal that cairn got, because only it knows how its workers stop in
// order. When it has ended, the rest get SIGTERM. After the stop timeout, all get SIGKILL. A Task
// gets no signal until the stop timeout, so that it can finish. A lease that ends overrules these
// times. See nextAction. Ctrl-C reaches the whole process group, as it does without cairn.
//
// # Result
//
// The exit code is that of the first process, or 128 plus the number of the signal that has ended
// it. A kill is no success. A program that has not started gives 126 or 127, as in a shell. After
// a signal, no exit code proves that the work is done. See Result.
//
// A check or a reload of "render" is a hook, which is no program to supervise: see RunHook.
//
// # systemd
//
// While no program runs, cairn answers the watchdog, and a caller that waits says that the unit is
// ready. The watchdog's signal is a stop, and the program has failed. See unit.
//
// # Processes
//
// A keeper starts the program, sends the signals and waits for the last process.
//
// Without a lease, on Linux, the keeper runs in the caller: cairn is the parent of the program, as
// tini is. If cairn is killed, the kernel kills the program.
//
// With a lease, the program must end in time even if the caller is frozen or killed. So the keeper
// runs in a second process of this program, the supervisor, which knows until when the lease lasts:
//
//	caller --- orders --> supervisor --- signals --> program
//	       <-- reports --
//
// The supervisor has no variables, and reads no arguments. It gets those of the program as an
// order, so no variable acts on it or appears in /proc. It is also the witness of a process
// manager that signals all processes of a unit, as systemd does by default. A worker keeps one for
// all its tasks: see Supervisor.
//
// On Linux, both processes adopt the orphans below them, and reap them. See Main.
package supervise
