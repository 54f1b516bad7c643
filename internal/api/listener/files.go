package listener

import (
	"fmt"
	"log/slog"
	"slices"
)

const (
	// reservedFiles are the open files that connections must leave to the member itself: its log,
	// its database and other members.
	reservedFiles = 150
	// leastDatabaseFiles is the part of reservedFiles that the database may keep open.
	leastDatabaseFiles = 80
	// mostDatabaseFiles is the number of files that the database may keep open if the process may
	// open many files. A large database has thousands of files, and a read is slower if it has to
	// open one.
	mostDatabaseFiles = 16384
	// mostFiles stands for every higher limit of the process.
	mostFiles = 1 << 20

	// metricsConnections are only for the metrics listeners: monitoring still reaches a member
	// whose clients use all other connections.
	metricsConnections = 32
	// leastPeerConnections are only for the peer listeners: members need each other when clients
	// use all other connections, and nobody who reaches the peer port may use up the files of the
	// process. They are a part of reservedFiles.
	leastPeerConnections = 24
	// morePeerConnections are more connections for the peer listeners, if there are many.
	morePeerConnections = 500
)

// OpenFiles divides the files that the process may open.
type OpenFiles struct {
	// Database is how many files each database may keep open.
	Database int
	// Connections is how many connections there may be.
	Connections int
}

// DivideOpenFiles reads the limit of the process (ulimit -n) and divides it. databases is the
// number of databases that may be open together.
func DivideOpenFiles(databases int) (OpenFiles, error) {
	limit, err := FileLimit()
	if err != nil {
		return OpenFiles{}, fmt.Errorf("cairn: cannot read the limit of open files: %w", err)
	}
	return divide(limit, databases)
}

func divide(limit uint64, databases int) (OpenFiles, error) {
	if limit <= reservedFiles {
		return OpenFiles{}, fmt.Errorf("cairn: file descriptor limit of the process is too low "+
			"(%d): more than %d are needed, please set it higher (ulimit -n)", limit, reservedFiles)
	}
	n := int(min(limit, mostFiles))
	f := OpenFiles{Database: min(mostDatabaseFiles, max(leastDatabaseFiles, n/16))}
	f.Connections = n - reservedFiles - databases*(f.Database-leastDatabaseFiles)
	return f, nil
}

// LimitConnections divides the connections among the listeners of clients, metrics and peers.
func (f OpenFiles) LimitConnections(clients, metrics, peers []*Listener, log *slog.Logger) {
	if len(peers) > 0 {
		more := min(morePeerConnections, f.Connections/16)
		f.Connections -= more
		share(peers, NewPlaces(leastPeerConnections+more, log))
	}
	apart := min(metricsConnections, f.Connections/8)
	if len(metrics) > 0 && apart > 0 {
		f.Connections -= apart
		share(metrics, NewPlaces(apart, log))
		metrics = nil
	}
	share(append(slices.Clone(clients), metrics...), NewPlaces(f.Connections, log))
}

func share(ls []*Listener, p *Places) {
	for _, l := range ls {
		l.places = p
	}
}
