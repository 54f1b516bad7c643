package rpc

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// blockEnd divides the input of FuzzHeaders. Unlike a length, it stays right after an insertion.
const blockEnd = "<end>"

// FuzzHeaders sends header blocks on one connection, in frames of the given size. It compares what
// the handlers see with what x/net's Framer reads from the same blocks. The handlers look at their
// contexts after the last block, so a call must not change the metadata of an earlier one.
func FuzzHeaders(f *testing.F) {
	for _, blocks := range slices.Concat(recordedBlocks(f), unusualBlocks()) {
		f.Add(strings.Join(blocks, blockEnd), uint16(maxFrameBytes))
		f.Add(strings.Join(blocks, blockEnd), uint16(3))
	}
	f.Fuzz(func(t *testing.T, input string, frameBytes uint16) {
		blocks := strings.SplitN(input[:min(len(input), maxFrameBytes)], blockEnd, testStreams)
		with(t, lean, func(f *fixture) { compareHeaders(f, blocks, int(frameBytes)) })
	})
}

func compareHeaders(f *fixture, blocks []string, frameBytes int) {
	f.registerMirrors()
	r, reference := f.raw(), newReference()
	r.set(http2.SettingInitialWindowSize, maxWindow)
	allowed := map[uint32][]string{}
	var broken error
	for ; len(blocks) > 0; blocks = blocks[1:] {
		var results []string
		if results, broken = reference.read(blocks[0]); broken != nil {
			break
		}
		r.openInParts(blocks[0], frameBytes)
		allowed[r.id] = results
	}
	close(f.release)
	pause(0)
	got := r.seen()
	require.Empty(f, got.goAway)
	for id, results := range allowed { // in any order
		require.Contains(f, results, got.answers[id].outcome+got.answers[id].data, "stream %d", id)
	}
	if broken != nil {
		results := []string{"COMPRESSION_ERROR"}
		if errors.Is(broken, hpack.ErrInvalidHuffman) { // a refused call's strings may be skipped
			results = append(results, malformed, tooLarge)
		}
		r.openInParts(blocks[0], frameBytes)
		require.Contains(f, results, r.seen().goAway+r.newest().outcome)
	}
}

// openInParts sends a block in frames of n bytes. The last frame has the rest, or is empty.
func (r *rawClient) openInParts(block string, n int) {
	r.id += 2
	kind, frames := http2.FrameHeaders, ""
	for i := 1; i < maxHeaderFrames && n <= len(block); i++ {
		frames += frame(kind, 0, r.id, block[:n])
		kind, block = http2.FrameContinuation, block[n:]
	}
	r.write(frames + frame(kind, http2.FlagHeadersEndHeaders, r.id, block))
}

// mirrors are the methods that the seeds call. Each one answers with a description of its call.
var mirrors = []string{"/m/A", "/m/B", "/etcdserverpb.KV/Put", "/etcdserverpb.KV/Range",
	"/etcdserverpb.KV/Txn", "/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseGrant",
	"/etcdserverpb.Lease/LeaseKeepAlive"}

// registerMirrors replaces the methods of the fixture, before the first connection.
func (f *fixture) registerMirrors() {
	clear(f.server.(*Server).methods)
	for _, path := range mirrors {
		service, name, _ := strings.Cut(path[1:], "/")
		f.server.RegisterService(&grpc.ServiceDesc{ServiceName: service,
			Streams: []grpc.StreamDesc{{StreamName: name, ClientStreams: true, ServerStreams: true,
				Handler: func(_ any, st grpc.ServerStream) error {
					<-f.release
					return st.SendMsg(describeContext(st.Context()))
				}}}}, nil)
	}
}

func describeContext(ctx context.Context) string {
	path, _ := grpc.Method(ctx)
	md, _ := metadata.FromIncomingContext(ctx)
	for name, values := range md { // in any order
		if !slices.Equal(values, Metadata(ctx, name)) {
			return "Metadata has other values for " + name
		}
	}
	var timeout time.Duration
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.Until(deadline) // virtual time stands still
	}
	return describe(path, timeout, md)
}

// forever stands for all longer timeouts.
const forever = 100 * 365 * 24 * time.Hour

func describe(path string, timeout time.Duration, md map[string][]string) string {
	return fmt.Sprintf("%s %v %q", path, min(timeout, forever), md)
}

// The results of blocks whose streams are reset.
const malformed, tooLarge = "PROTOCOL_ERROR", "FRAME_SIZE_ERROR"

// reference reads blocks without the code of the server. It remembers only the table of HPACK.
type reference struct {
	framer *hpack.Decoder // for the Framer, which skips the fields after a malformed one
	all    *hpack.Decoder // skips nothing
}

func newReference() reference {
	return reference{hpack.NewDecoder(headerTable, nil), hpack.NewDecoder(headerTable, nil)}
}

// read returns the result of the next block, or an error of HPACK. A block that is both too large
// and malformed has two possible results.
func (r reference) read(block string) (results []string, _ error) {
	all, err := r.all.DecodeFull([]byte(block))
	if err != nil {
		return nil, err
	}
	size, forbidden := uint32(0), false
	for _, f := range all {
		size += f.Size()
		// The Framer leaves these names to its caller.
		forbidden = forbidden ||
			f.Name == "connection" || f.Name == ":status" || f.Name == ":protocol"
	}
	framer := http2.NewFramer(nil,
		strings.NewReader(frame(http2.FrameHeaders, http2.FlagHeadersEndHeaders, 1, block)))
	framer.ReadMetaHeaders = r.framer
	framer.MaxHeaderListSize = 64 * testHeaderBytes // it counts 32 bytes for a comma in "trailer"
	f, err := framer.ReadFrame()
	if err != nil || forbidden {
		results = append(results, malformed)
	}
	if size > testHeaderBytes {
		results = append(results, tooLarge)
	}
	if results == nil {
		results = append(results, resultOfCall(f.(*http2.MetaHeadersFrame)))
	}
	return results, nil
}

var (
	grpcType    = regexp.MustCompile(`^application/grpc($|[+;])`)
	grpcTimeout = regexp.MustCompile(`^[0-9]{1,8}[numSMH]$`)
	goUnits     = strings.NewReplacer("n", "ns", "u", "us", "m", "ms", "S", "s", "M", "m", "H", "h")
)

// resultOfCall applies the rules of gRPC to well-formed headers.
func resultOfCall(h *http2.MetaHeadersFrame) string {
	md, reserved, bad := map[string][]string{}, map[string]string{}, false
	for _, f := range h.Fields {
		switch f.Name {
		case ":method", ":scheme", ":path", "te", "grpc-timeout", "grpc-encoding", "grpc-status",
			"grpc-message", "grpc-message-type":
			reserved[f.Name] = f.Value
			continue
		}
		if strings.HasSuffix(f.Name, "-bin") {
			b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(f.Value, "="))
			f.Value, bad = string(b), bad || err != nil
		}
		md[f.Name] = append(md[f.Name], f.Value)
	}
	if md[":authority"] == nil {
		md[":authority"] = md["host"]
	}
	bad = bad || len(md[":authority"]) != 1 || len(md["host"]) > 1
	delete(md, "host")
	text, timed := reserved["grpc-timeout"]
	timeout, err := time.ParseDuration(goUnits.Replace(text))
	if timed && err != nil {
		timeout = forever
	}
	switch {
	case !slices.ContainsFunc(md["content-type"], grpcType.MatchString):
		return "415/3"
	case bad || timed && !grpcTimeout.MatchString(text):
		return "400/13"
	case reserved[":method"] != "POST":
		return "405/13"
	case timed && timeout == 0:
		return "200/4"
	case !slices.Contains(mirrors, reserved[":path"]),
		!slices.Contains([]string{"", "identity", "gzip"}, reserved["grpc-encoding"]):
		return "200/12"
	}
	return "200/0" + message(describe(reserved[":path"], timeout, md))
}

// recordedBlocks returns the first header blocks that real clients have sent to a member. A file is
// one connection, and a line is one block.
func recordedBlocks(f *testing.F) (seeds [][]string) {
	files, _ := filepath.Glob("testdata/headers/*.hex")
	require.NotEmpty(f, files)
	for _, file := range files {
		lines, err := os.ReadFile(file)
		require.NoError(f, err)
		var blocks []string
		for line := range strings.FieldsSeq(string(lines)) {
			block, err := hex.DecodeString(line)
			require.NoError(f, err)
			blocks = append(blocks, string(block))
		}
		seeds = append(seeds, blocks)
	}
	return seeds
}

// unusualBlocks returns connections on which an unusual call comes twice, between usual ones.
func unusualBlocks() (seeds [][]string) {
	usual := []string{"token", "a"}
	large := slices.Repeat([]string{"x", pattern(300)}, 97)
	for _, pairs := range [][]string{
		{}, {"token", "b"}, {"token", "a", "token", "b"}, {"other", "a"}, {"token", "a\n"},
		{"Token", "a"}, {"connection", "a"}, {":status", "200"}, {":path", "/m/B"},
		{":path", "/m/C"}, {":method", "GET"}, {"content-type", "application/grpcx"},
		{"host", "a"}, {"host", "a", "host", "b"}, {"x-bin", "YQ=="}, {"x-bin", "!"},
		{"grpc-timeout", "1n"}, {"grpc-timeout", "0S"}, {"grpc-timeout", ""},
		{"grpc-timeout", "99999999H"}, {"grpc-encoding", "gzip"}, {"grpc-encoding", "x"},
		{"grpc-status", "0", "trailer", "a,b"}, {"token", "a", "", ""},
		append([]string{"y", pattern(201)}, large...), // exactly testHeaderBytes
		append([]string{"y", pattern(202)}, large...),
		{"x", pattern(headerTable - 100)}, // pushes the others out of the table
	} {
		r := &rawClient{}
		r.encoder = hpack.NewEncoder(&r.encoded)
		var blocks []string
		for _, p := range [][]string{usual, pairs, pairs, usual} {
			blocks = append(blocks, r.block("", append([]string{":path", "/m/A"}, p...)...))
		}
		seeds = append(seeds, blocks)
	}
	// These blocks are without Huffman's code, so that mutations give other readable fields.
	const call = "\x83\x86\x04\x04/m/A\x01\x01a\x0f\x10\x10application/grpc"
	const add, newest, post, noTable = "\x40\x05token\x01", "\xbe", "\x83", "\x20"
	return append(seeds,
		[]string{call + add + "a", call + newest, call + add + "b", call + newest},
		[]string{call + add + "a", call + newest + add + "b", call + newest + add + "b"},
		[]string{call + add + "a", post + call + add + "b", call + newest, call[1:] + post},
		[]string{call + add + "a", call + newest, noTable + call, call + newest},
		[]string{call + "\x40\x0cgrpc-timeout\x0210", call + "\x7e\x0310M", call + add},
		[]string{call + "\x10\x05x-bin\x02YQ", call + "\x00\x01X\x00\x00\x01x\x81\xff"})
}
