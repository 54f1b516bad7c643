package rpc

// The load balancer of a gRPC client uses a connection as soon as the server has sent its settings.
// So a server that cannot serve yet sends nothing. It still reads, to notice who leaves.

// Hold lets new connections wait for their first byte, until Release. It does not hold a client
// that sends refusal.EarlySetting. Nor does it hold one that sends a request without waiting, such
// as a probe or a proxy: silence would not lead that client to another server.
func (s *Server) Hold() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holds = true
}

// Release finishes the handshakes that Hold has delayed.
func (s *Server) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holds = false
	for c := range s.conns {
		c.unlessEnded(func() { c.held = false })
	}
}

// IsEarly reports whether the client of this call has sent refusal.EarlySetting. It takes no lock,
// because the round of a replica may ask who a client is.
func (c *Call) IsEarly() bool { return c.conn.early.Load() }
