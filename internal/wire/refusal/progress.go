package refusal

// HidesProgressKey is metadata of a watch stream. It tells a sick member that it may send progress
// to all watchers before it ends the stream: the client passes on only requested progress.
const HidesProgressKey = "cairn-hides-progress"
