package refusal

// HidesProgressKey is metadata of a watch stream. It tells a sick member that it may send progress
// to all watchers before it ends the stream: the client passes on only requested progress.
const HidesProgressKey = "cairn-hides-progress"

// RepeatsPartsKey is metadata of a RangeStream. It tells a sick member that the client repeats the
// call after a refusal, as it repeats a Range.
const RepeatsPartsKey = "cairn-repeats-parts"

// HoldsStreamKey is a key of a context. With it, Watch of cairn's client watches nothing. It opens
// the stream for the metadata of the context, and keeps it open until the context ends. Only the
// gRPC proxy uses it.
type HoldsStreamKey struct{}
