package cairn

import "github.com/cairn-kv/cairn/console"

// servesConsole reports whether the member has a web console. The console calls the JSON API.
func (c *Config) servesConsole() bool { return c.Console != console.Off && c.EnableGateway }

// ConsoleURL is the address of the web console, "" if there is none.
func (s *Server) ConsoleURL() string {
	if !s.cfg.servesConsole() {
		return ""
	}
	if pages := s.serving.listeners.http; len(pages) > 0 {
		return pages[0].URL() + console.Path
	}
	return s.URL() + console.Path
}
