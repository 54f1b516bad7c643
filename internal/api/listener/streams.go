package listener

import "container/list"

// stream is an HTTP/2 stream on which the client may still send.
type stream struct {
	id       uint32
	page     bool  // it is an HTTP request, whose Body reserves the memory
	spoke    bool  // the server may have acted on it
	answered bool  // the server has sent something
	unread   int64 // bytes that the server may not have read, before the present message
	loose    int64 // its part of flow.loose
	owed     int64 // the window that the server has opened, minus the one that the client knows

	// The message that is arriving:
	head     [messageHead]byte
	got      int64
	size     int64         // with its head; 0 until that has arrived
	queued   *list.Element // its place while it waits for memory
	reserved int64         // its memory
	claim    *claim        // nil unless that memory is from the Budget
	borrowed int64         // that memory, if it is from borrow
	began    int64         // time at which it got the memory
	before   int64         // flow.progress at that time
}

// streams has the streams of a connection by their IDs. Most calls are complete before the next one
// begins, so the newest stream is kept outside of the map, and its memory is used again.
type streams struct {
	older  map[uint32]*stream
	newest *stream
	spare  *stream
}

func (m *streams) get(id uint32) *stream {
	if m.newest != nil && m.newest.id == id {
		return m.newest
	}
	return m.older[id]
}

func (m *streams) add(id uint32) *stream {
	m.all()
	if m.newest, m.spare = m.spare, nil; m.newest == nil {
		m.newest = new(stream)
	}
	*m.newest = stream{id: id}
	return m.newest
}

// all moves the newest stream into the map, and returns the map.
func (m *streams) all() map[uint32]*stream {
	if m.newest != nil {
		if m.older == nil {
			m.older = map[uint32]*stream{}
		}
		m.older[m.newest.id], m.newest = m.newest, nil
	}
	return m.older
}

func (m *streams) remove(s *stream) {
	if m.spare = s; s == m.newest {
		m.newest = nil
	} else {
		delete(m.older, s.id)
	}
}
