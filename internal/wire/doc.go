// Package wire contains the encodings that the API, the log and the database share: key-value
// records, revision keys, log commands, requests, response frames, and the errors that clients see.
// It decides nothing.
//
// A record or a request is encoded once. After that the same bytes are stored, replicated and sent.
// The package has no state, and does not know how its bytes are stored, replicated or sent.
package wire
