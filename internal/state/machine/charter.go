package machine

import "github.com/cairn-kv/cairn/internal/wire"

const charterKey = ownKeys + "charter"

// NoteCharter returns the body of a KindRange command that begins the cluster.Charter, or adds the
// checksum of a token to it.
func NoteCharter(token string) []byte {
	return wire.AppendString(wire.AppendString(nil, 1, charterKey), 2, token)
}

func (m *Machine) noteCharter(token []byte) { m.config.NoteCharter(m.batch, string(token)) }
