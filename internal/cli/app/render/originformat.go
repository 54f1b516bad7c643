package render

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// docs/format/render.md describes both versions.
const (
	originHeader = "cairn render keys 2\n"
	positionLine = "cluster %x history %q revision %d\n"
	wholeLine    = "%q %q\n"
	keyLine      = "%d %d %q %t %q\n"

	originHeader1 = "cairn render keys 1\n"
	positionLine1 = "cluster %x revision %d\n"
)

func formatOrigin(o loss.Origin) []byte {
	text := bytes.NewBufferString(originHeader)
	fmt.Fprintf(text, "at "+positionLine, o.At.Cluster, o.At.History, o.At.Revision)
	if n := o.Noticed; n != (follow.Position{}) {
		fmt.Fprintf(text, "noticed "+positionLine, n.Cluster, n.History, n.Revision)
	}
	for _, r := range o.Whole {
		fmt.Fprintf(text, "whole "+wholeLine, r.From, r.To)
	}
	for _, k := range o.Keys {
		fmt.Fprintf(text, "key "+keyLine, k.Created, k.Modified, k.Sum, k.Instance, k.Name)
	}
	return text.Bytes()
}

func parseOrigin(text string) (o loss.Origin, ok bool) {
	text, ok = strings.CutPrefix(text, originHeader)
	ok = ok && strings.HasPrefix(text, "at ")
	for line := range strings.Lines(text) {
		kind, rest, _ := strings.Cut(line, " ")
		var err error
		switch kind {
		case "at":
			o.At, err = parsePosition(rest)
		case "noticed":
			o.Noticed, err = parsePosition(rest)
		case "whole":
			var r follow.Range
			_, err = fmt.Sscanf(rest, wholeLine, &r.From, &r.To)
			o.Whole, ok = append(o.Whole, r), ok && (r.To == "" || r.From <= r.To)
		case "key":
			var k loss.Key
			_, err = fmt.Sscanf(rest, keyLine, &k.Created, &k.Modified, &k.Sum, &k.Instance,
				&k.Name)
			o.Keys = append(o.Keys, k)
		default:
			ok = false
		}
		ok = ok && err == nil
	}
	return o, ok && slices.IsSortedFunc(o.Keys, loss.ByName)
}

func parsePosition(line string) (p follow.Position, err error) {
	_, err = fmt.Sscanf(line, positionLine, &p.Cluster, &p.History, &p.Revision)
	return p, err
}

// parseOrigin1 takes each key with a lease for an instance, because the version tells no more.
func parseOrigin1(text string) (o loss.Origin, ok bool) {
	text, ok = strings.CutPrefix(text, originHeader1)
	position, lines, _ := strings.Cut(text, "\n")
	if _, err := fmt.Sscanf(position+"\n", positionLine1, &o.At.Cluster,
		&o.At.Revision); err != nil {
		return o, false
	}
	for line := range strings.Lines(lines) {
		created, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		leased, quoted, _ := strings.Cut(rest, " ")
		var key loss.Key
		var errs [3]error
		key.Created, errs[0] = strconv.ParseInt(created, 10, 64)
		key.Instance, errs[1] = strconv.ParseBool(leased)
		key.Name, errs[2] = strconv.Unquote(quoted)
		ok = ok && errors.Join(errs[:]...) == nil
		o.Keys = append(o.Keys, key)
	}
	return o, ok && slices.IsSortedFunc(o.Keys, loss.ByName)
}
