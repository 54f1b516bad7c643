package report

import (
	"fmt"
	"math"
	"strconv"
)

// Metric is a kind of result. Times are in seconds, and memory in bytes.
type Metric string

// The metrics, in the order in which a row shows them.
const (
	Throughput Metric = "throughput"
	Time       Metric = "time"
	Rate       Metric = "values received"
	Mean       Metric = "latency, mean"
	P50        Metric = "latency, p50"
	P99        Metric = "latency, p99"
	Window     Metric = "window of the p99"
	RenewalP99 Metric = "renewals, p99"
	WriteP99   Metric = "writes, p99"
	ListPage   Metric = "a page of a list"
	Slowed     Metric = "latency, p99, times that before"
	MaxRead    Metric = "longest read meanwhile"
	MaxWrite   Metric = "longest write meanwhile"
	Failed     Metric = "failed meanwhile"
	CPUPerOp   Metric = "server CPU per op"
	Extra      Metric = "server CPU per op, more than plain"
	Kept       Metric = "throughput, share of plain"
	CPU        Metric = "server CPU"
	Memory     Metric = "resident"
	Growth     Metric = "resident, growth"
	Size       Metric = "size"

	PutP50    Metric = "modest put, p50"
	PutP99    Metric = "modest put, p99"
	GetP50    Metric = "modest get, p50"
	GetP99    Metric = "modest get, p99"
	Lost      Metric = "leases lost"
	Elections Metric = "elections"
	Calls     Metric = "calls"

	CPUPerSecond Metric = "CPU in a second"
	Private      Metric = "resident without files"
	PageCache    Metric = "database in the page cache"

	Delay       Metric = "delay, p99"
	MaxDelay    Metric = "delay, longest"
	OfBackup    Metric = "times that of a backup"
	OfChecksum  Metric = "times that of sha256sum"
	OfGRPCGo    Metric = "times that of grpc-go"
	OfLoad      Metric = "times that of load"
	MemberGrew  Metric = "peak of the member, times that before"
	RestoreGrew Metric = "peak of a restore, times that before"

	Passes     Metric = "bytes read, times the database"
	OfRestored Metric = "time, times that after a restore"
	OfTenth    Metric = "time, times that with a tenth"

	OfFewWorkers Metric = "times that with 10 workers"

	OfQuiet    Metric = "p99, times the quiet median"
	ReadP99    Metric = "reads, p99"
	Start      Metric = "start of the members"
	DiskWrites Metric = "written to a disk"
	DiskReads  Metric = "read from a disk"
	DiskOps    Metric = "operations of a disk"
	ColdBytes  Metric = "bytes from a disk"
	ReadBytes  Metric = "bytes that a member reads"

	InClient  Metric = "client and its connection"
	InNetwork Metric = "the rest, between the members"
	InSync    Metric = "sync"
	InApply   Metric = "apply"
)

var metrics = []Metric{Throughput, Time, Rate, Mean, P50, P99, Window, RenewalP99, WriteP99,
	ListPage, Slowed, MaxRead, MaxWrite, Failed, PutP50, PutP99, GetP50, GetP99, Lost, Elections,
	Calls, CPUPerOp, Extra, Kept, CPU, CPUPerSecond, Memory, Private, PageCache, Growth, Size,
	Delay, MaxDelay, OfBackup, MemberGrew, RestoreGrew, InClient, InNetwork, InSync, InApply,
	OfQuiet, ReadP99, Start, DiskWrites, DiskReads, DiskOps, ColdBytes, ReadBytes,
	OfChecksum, OfGRPCGo, OfLoad, OfTenth, Passes, OfRestored, OfFewWorkers}

func (m Metric) unit() string {
	switch m {
	case Throughput, DiskOps:
		return "1/s"
	case Rate, DiskWrites, DiskReads:
		return "bytes/s"
	case Failed, Lost, Elections, Calls:
		return "calls"
	case OfGRPCGo, Kept, Slowed, OfQuiet, OfBackup, OfChecksum, MemberGrew, RestoreGrew, Passes,
		OfRestored,
		OfTenth, OfLoad, OfFewWorkers:
		return "ratio"
	case Memory, Private, PageCache, Growth, Size, ColdBytes, ReadBytes:
		return "bytes"
	}
	return "s"
}

// text returns a value with its unit.
func (m Metric) text(v float64) string {
	switch m.unit() {
	case "1/s":
		return thousands(v) + "/s"
	case "calls":
		return thousands(v)
	case "ratio":
		return digits(v)
	case "bytes":
		return fmt.Sprintf("%.1f MB", v/1e6)
	case "bytes/s":
		if v < 10e6 {
			return thousands(math.Round(v/1e3)) + " kB/s"
		}
		return fmt.Sprintf("%.0f MB/s", v/1e6)
	}
	return seconds(v)
}

func seconds(v float64) string {
	switch {
	case v == 0:
		return "0"
	case v < 1e-3:
		return digits(v*1e6) + " µs"
	case v < 1:
		return digits(v*1e3) + " ms"
	}
	return digits(v) + " s"
}

// digits returns a number with three digits.
func digits(v float64) string {
	switch {
	case v >= 100:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case v >= 10:
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	return strconv.FormatFloat(v, 'f', 2, 64)
}

func thousands(v float64) string {
	if v < 100 {
		return strconv.FormatFloat(v, 'f', -1,
			64)[:min(4, len(strconv.FormatFloat(v, 'f', -1, 64)))]
	}
	s := strconv.FormatFloat(v, 'f', 0, 64)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
