package logging

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/cairn-kv/cairn/internal/base/terminal"
)

// personHandler writes short lines for a person at a terminal: the time, the message, and as many
// of its fields as fit. Warnings and errors have all of their fields.
type personHandler struct {
	mu     *sync.Mutex
	out    io.Writer
	level  slog.Leveler
	width  int
	paint  func(colour, text string) string
	fields string // of the logger, as they are printed
	group  string // of the following fields
}

func newPersonHandler(out io.Writer, level slog.Leveler) *personHandler {
	return &personHandler{mu: new(sync.Mutex), out: out, level: level,
		width: max(terminal.Width(out), 60), paint: terminal.Paint(out)}
}

// ForPerson reports whether a log writes short lines to a terminal.
func ForPerson(log *slog.Logger) bool {
	_, ok := log.Handler().(*personHandler)
	return ok
}

// Enabled implements slog.Handler, as all methods below.
func (h *personHandler) Enabled(_ context.Context, l slog.Level) bool {
	return l >= h.level.Level()
}

func (h *personHandler) WithAttrs(as []slog.Attr) slog.Handler {
	c := *h
	for _, a := range as {
		c.fields += h.field(a)
	}
	return &c
}

func (h *personHandler) WithGroup(name string) slog.Handler {
	c := *h
	c.group += name + "."
	return &c
}

func (h *personHandler) Handle(_ context.Context, r slog.Record) error {
	fields := h.fields
	r.Attrs(func(a slog.Attr) bool {
		fields += h.field(a)
		return true
	})
	at, sign, colour := r.Time.Format("15:04:05"), " ", ""
	switch {
	case r.Level >= slog.LevelError:
		sign, colour = "!", terminal.Red
	case r.Level >= slog.LevelWarn:
		sign, colour = "!", terminal.Yellow
	}
	if room := h.width - utf8.RuneCountInString(at+r.Message) - 4; colour == "" &&
		utf8.RuneCountInString(fields) > room {
		short := string([]rune(fields)[:max(room, 0)])
		fields = short[:max(strings.LastIndexByte(short, ' '), 0)]
	}
	message := r.Message
	if colour != "" {
		message = h.paint(colour, message)
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s %s", h.paint(terminal.Dim, at), sign, message)
	if fields != "" {
		b.WriteString(h.paint(terminal.Dim, fields))
	}
	b.WriteByte('\n')
	h.mu.Lock()
	defer h.mu.Unlock()
	_, err := h.out.Write(b.Bytes())
	return err
}

// field returns a field with a space before it.
func (h *personHandler) field(a slog.Attr) string {
	a = zapNames(nil, slog.Attr{Key: a.Key, Value: a.Value.Resolve()})
	value := a.Value.String()
	if value == "" || strings.ContainsAny(value, " \t\r\n\x1b") || strings.ContainsFunc(value,
		func(r rune) bool { return r < ' ' }) {
		value = fmt.Sprintf("%q", value)
	}
	return " " + h.group + a.Key + "=" + value
}
