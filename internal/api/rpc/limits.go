package rpc

import (
	"cmp"
	"log/slog"
	"math"
	"time"

	"github.com/cairn-kv/cairn/internal/base/memory"
)

// Sizes that HTTP/2 and gRPC define, in bytes.
const (
	firstWindow    = 1<<16 - 1 // of a stream and of a connection
	maxWindow      = math.MaxInt32
	maxFrameBytes  = 16 << 10 // every peer accepts frames of this size
	headerTable    = 4 << 10  // of HPACK
	messageHead    = 5        // a flag for compression, and the length
	maxSendMessage = math.MaxInt32
)

// Limits of one connection.
const (
	// readBuffer is the size of one read.
	readBuffer = 16 << 10
	// connWindow is the most bytes that may be on their way to the server. So much can arrive
	// before a client knows that its windows are narrow.
	connWindow = 1 << 20
	// narrowWindow replaces firstWindow while more than burstMessages wait, and memory gets short.
	narrowWindow  = 1 << 10
	burstMessages = 4
	// calmAfter is the time after a burst until a client has its usual settings again.
	calmAfter = 2 * time.Second
	// sharesBufferAfter is the time without progress after which a client counts as a proxy.
	sharesBufferAfter = 1500 * time.Millisecond
	// smallLaneBytes is the memory for small messages that arrive in parts.
	smallLaneBytes = 512 << 10
	// newStreamBytes estimates the memory of a stream that the server has not answered.
	newStreamBytes = 8 << 10
	// A connection with at most freeUnreserved bytes takes no part of Pools.Unreserved.
	freeUnreserved = 128 << 10
	// maxBuilding is the number of GET requests that may build and send a response at once.
	maxBuilding = 32
	// ownPages is the number of HTTP requests that a connection may have in spite of maxPages.
	ownPages = 100
	// maxAhead is the largest window of a stream that sends many messages.
	maxAhead = 512 << 10
	// maxSettings is the number of values in a SETTINGS frame.
	maxSettings = 32
	// maxHeaderFrames is the number of frames with the headers of one call.
	maxHeaderFrames = 16
	// maxRemembered is the size of the largest field whose check is remembered.
	maxRemembered = 512
	// maxExcerpt is the number of bytes of a header that an error repeats.
	maxExcerpt = 128
	// otherFields is the space in trailers that the text of an error leaves free, in bytes.
	otherFields = 512
	// writeBatch is the size of the output from which answers wait in their streams.
	writeBatch = 128 << 10
	// maxUnsent is the size of the output that may wait in the kernel.
	maxUnsent = 128 << 10
	// maxQueued is the size of the waiting messages of a stream from which SendMsg waits.
	maxQueued = 64 << 10
	// fullBundle is the size from which a Bundle is full.
	fullBundle = 48 << 10
	// maxOutput ends the connection of a client that asks for acknowledgements and reads none.
	maxOutput = 4 << 20

	// maxEarlyPings is how many pings may come too early. The rules for pings are grpc-go's.
	maxEarlyPings = 2
	// ackWithin is how long the acknowledgement of a ping may wait for an answer.
	ackWithin = 50 * time.Millisecond
	// drainWithin is how long a stopping server waits for calls that are on their way.
	drainWithin = 5 * time.Second
	// greetWithin is how long it waits for the first settings of a client.
	greetWithin = 100 * time.Millisecond
	// leaveWithin is how long a client has to read the last frames and to close the connection.
	leaveWithin = time.Second
)

// Limits of the whole server.
const (
	// maxPages is the number of HTTP requests over HTTP/2.
	maxPages = 10_000
	// maxIdleWorkers is the number of goroutines that wait for calls.
	maxIdleWorkers = 1024
	// Compressed requests may give inflateBurst bytes at once, and inflateRate more each second.
	inflateBurst = 32 << 20
	inflateRate  = 16 << 20
	// A request does not count until it has grown usualRatio times, or to maxFreeInflated bytes.
	usualRatio      = 8
	maxFreeInflated = 2 << 20
)

func (c Config) withDefaults() Config {
	c.MaxStreams = min(cmp.Or(c.MaxStreams, math.MaxInt32), math.MaxInt32)
	c.MinPingInterval = cmp.Or(c.MinPingInterval, 5*time.Minute)
	c.PingAfter = max(cmp.Or(c.PingAfter, 2*time.Hour), time.Second)
	c.PingTimeout = cmp.Or(c.PingTimeout, 20*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Memory == nil {
		c.Memory = memory.Limit(0).NewPools(int64(c.MaxMessageBytes))
	}
	return c
}
