package diskqueue

import "time"

const (
	// harmlessPiece is a time for which a piece may always take the disk.
	harmlessPiece = 10 * time.Millisecond
	// Pieces grow after quickSeries quick ones in a row. A throttled volume serves a few large
	// pieces quickly, from a saved budget that the log then lacks.
	quickSeries = 12
)

// Pacer sends a new file to a disk that the log of another process may use. It cannot see that log.
// So it rests after each piece for as long as the piece took, and keeps each piece short.
type Pacer struct {
	send func(at, n int64) error

	at      int64 // the end of the last piece
	piece   int64
	latency time.Duration // about the time of the quickest recent piece
	quick   int           // pieces in a row, of the present size
	rested  time.Time     // from when the next piece may begin
	err     error
}

// NewPacer returns a pacer at the start of a file.
func NewPacer(f File) *Pacer {
	return &Pacer{piece: MinPiece, send: func(at, n int64) error { return writeBack(f, at, n) }}
}

// WriteBack is like that of a Cursor. It also returns the offset up to which the disk has the file.
func (p *Pacer) WriteBack(end int64) (sent int64, _ error) {
	for p.err == nil && p.at+p.piece <= end {
		time.Sleep(time.Until(p.rested))
		began := time.Now()
		p.err = p.send(p.at, p.piece)
		took := time.Since(began)
		p.at, p.rested = p.at+p.piece, time.Now().Add(min(took, patience))
		p.resize(took)
	}
	return p.at, p.err
}

// resize lets a piece take twice the latency, so a disk that is distant but wide gets large pieces.
func (p *Pacer) resize(took time.Duration) {
	if p.piece == MinPiece {
		p.latency += p.latency / 8 // the disk may have become slower, or the piece has only waited
	}
	if p.latency == 0 || took < p.latency {
		p.latency = took
	}
	p.quick++
	switch {
	case took > max(2*p.latency, harmlessPiece):
		p.piece, p.quick = max(p.piece/2, MinPiece), 0
	case p.quick == quickSeries:
		p.piece, p.quick = min(2*p.piece, maxBoost*MinPiece), 0
	}
}
