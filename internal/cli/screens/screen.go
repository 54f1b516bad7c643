// Package screens has the commands that use the whole terminal: top and browse.
package screens

import (
	"context"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/cairn-kv/cairn/internal/base/terminal"
)

// screen is what a command shows on the whole terminal. Only showScreen calls its methods.
type screen interface {
	// lines draws the screen.
	lines() []string
	// press handles a key, and reports whether the screen needs new data at once.
	press(key string) (again bool)
	// ask returns a function that gets new data. It runs in another goroutine, and returns a
	// function that shows the data.
	ask() func(ctx context.Context) func()
	// outdated reports whether the data that the screen has got are not those that it needs now.
	outdated() bool
	// resize says how large the terminal is. It is called before each call of lines.
	resize(width, height int, colours bool)
	// still reports whether the screen gets no new data by itself.
	still() bool
}

const (
	openScreen  = "\x1b[?1049h\x1b[?25l" // another screen, without a cursor
	closeScreen = "\x1b[?25h\x1b[?1049l"
)

// showScreen shows a screen until the user leaves it with q or Ctrl-C.
func showScreen(ctx context.Context, s screen, in, out *os.File) error {
	old, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return err
	}
	defer func() { _ = term.Restore(int(in.Fd()), old) }()
	if _, err := io.WriteString(out, openScreen); err != nil {
		return err
	}
	defer func() { _, _ = io.WriteString(out, closeScreen) }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// A terminal has no deadline for reads: this goroutine ends with the next key or the process.
	keys := make(chan string)
	go readKeys(ctx, in, keys)
	answers := make(chan func(), 1)
	asking := false
	ticker := time.NewTicker(screenEvery)
	defer ticker.Stop()
	colours := terminal.HasColours(out)
	width, height := 80, 24
	for again := true; ; {
		if again && !asking {
			asking, again = true, false
			get := s.ask()
			go func() { answers <- get(ctx) }()
		}
		if w, h, err := term.GetSize(int(out.Fd())); err == nil && w > 0 && h > 0 {
			width, height = w, h
		}
		s.resize(width, height, colours)
		if _, err := io.WriteString(out, "\x1b[H"+strings.Join(s.lines(), "\x1b[K\r\n")+
			"\x1b[K\x1b[J"); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case show := <-answers:
			asking = false
			show()
			again = again || s.outdated()
		case <-ticker.C:
			again = again || !s.still()
		case k, ok := <-keys:
			if !ok || k == "\x03" {
				return nil
			}
			if k == "q" && !isTyping(s) {
				return nil
			}
			again = s.press(k) || again
		}
	}
}

// isTyping reports whether the user types a text, so that letters are no commands.
func isTyping(s screen) bool {
	t, ok := s.(interface{ typing() bool })
	return ok && t.typing()
}

// readKeys sends the keys that are pressed. A key that is not a character is a sequence that begins
// with ESC.
func readKeys(ctx context.Context, in io.Reader, keys chan<- string) {
	defer close(keys)
	b := make([]byte, 64)
	for {
		n, err := in.Read(b)
		if err != nil {
			return
		}
		for rest := string(b[:n]); rest != ""; {
			k := rest
			if rest[0] != 0x1b {
				k = rest[:1]
			}
			rest = rest[len(k):]
			select {
			case keys <- k:
			case <-ctx.Done():
				return
			}
		}
	}
}
