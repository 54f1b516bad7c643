package disklab

import "time"

// Model is the service that a disk gives. A field that is zero sets no limit.
type Model struct {
	Latency        time.Duration // of each read and write
	IOPS           int
	BytesPerSecond int
	Sync           time.Duration // of each sync; only with the file system SlowSyncs
}

// These models resemble common volumes. They are no vendor's disks.
var (
	// Cloud resembles a default cloud SSD.
	Cloud = Model{Latency: time.Millisecond, IOPS: 3000, BytesPerSecond: 125e6}
	// Small resembles a cheap cloud SSD.
	Small = Model{Latency: 3 * time.Millisecond, IOPS: 500, BytesPerSecond: 60e6}
	// Poor resembles a small network HDD, or a memory card.
	Poor = Model{Latency: 8 * time.Millisecond, IOPS: 150, BytesPerSecond: 12e6}
	// Wide resembles a large network HDD. It is as far away as Poor, but moves many bytes at once.
	Wide = Model{Latency: 8 * time.Millisecond, IOPS: 1000, BytesPerSecond: 200e6}
)

const (
	operationSize = 256 << 10             // a larger request counts as several, as in clouds
	burst         = 50 * time.Millisecond // of unused budget that a disk saves
)

func operations(bytes int) int { return (bytes + operationSize - 1) / operationSize }

// throttle serves requests in the order of their arrival, within the two budgets of a model.
type throttle struct {
	Model
	operationsSpentUntil time.Time
	bytesSpentUntil      time.Time
}

// delay charges a request to the budgets, and returns the time until it is complete.
func (t *throttle) delay(now time.Time, bytes int) time.Duration {
	spend := func(until *time.Time, amount, rate int) time.Duration {
		if rate == 0 {
			return 0
		}
		wait := max(until.Sub(now), -burst) + time.Second*time.Duration(amount)/time.Duration(rate)
		*until = now.Add(wait)
		return wait
	}
	return t.Latency + max(0, spend(&t.operationsSpentUntil, operations(bytes), t.IOPS),
		spend(&t.bytesSpentUntil, bytes, t.BytesPerSecond))
}
