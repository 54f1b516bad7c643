package flags

import (
	"cmp"
	"errors"
	"math"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/bytesize"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/config"
)

// option is one row of the table. The flag, the ETCD_ variable, the key in the configuration file,
// the help text and the reference page are all made from it.
type option struct {
	name   string // of the flag, without the dashes
	value         // the setting behind the option
	def    string // its default
	help   string // plain sentences for a stranger
	group  string // heading in the help text
	effect effect

	// path is the key in the configuration file, below the names of its sections. The file may also
	// use the flag's name at the top.
	path []string
	// former lists the option's names in older versions of etcd.
	former []string
	// successor is the current name of the option, if this is a former one.
	successor string
	// alone means that a wrong value is reported as soon as it is read, as in etcd: for a flag, the
	// program then ends with 2 and not with 1.
	alone bool
	// typed means that the file may have a number or a boolean, although the kind is text.
	typed bool
	// flagOnly means that the variable and the key are ignored, as by etcd since 3.5.
	flagOnly bool
	// warning is logged if the option is set, unless it is false.
	warning string
}

// effect says what an option does.
type effect int

const (
	works    effect = iota
	ignored         // accepted for scripts that are written for etcd; changes nothing
	renamed         // a former name of another option
	historic        // of etcd's first versions; ignored with a warning
)

// variable returns the name of the option's environment variable.
func (o *option) variable() string { return variable(o.name) }

func variable(name string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

const envPrefix = "ETCD_"

// canonical returns the current name of the option.
func (o *option) canonical() string { return cmp.Or(o.successor, o.name) }

func (o *option) in(path ...string) *option {
	o.path = path
	return o
}

func (o *option) formerly(names ...string) *option {
	o.former = names
	return o
}

// defaultsTo is for a field whose empty value stands for another one.
func (o *option) defaultsTo(v string) *option {
	o.def = v
	return o
}

func (o *option) checkedAlone() *option {
	o.alone = true
	return o
}

func (o *option) typedInFile() *option {
	o.typed = true
	return o
}

// table collects the options.
type table struct {
	options []*option
	group   string // of the options that follow
	effect  effect // of the options that follow
}

func (t *table) add(name string, v value, help string) *option {
	o := &option{name: name, value: v, def: v.get(), help: help, path: []string{name}}
	o.group = t.group
	o.effect = t.effect
	t.options = append(t.options, o)
	return o
}

// kind is the type of a value, as the reference page names it.
type kind string

const (
	kindText         kind = "string"
	kindList         kind = "list"
	kindBoolean      kind = "boolean"
	kindNumber       kind = "number"
	kindSize         kind = "size"
	kindMilliseconds kind = "milliseconds"
	kindDuration     kind = "duration" // in the configuration file: also a number of nanoseconds
	kindURLs         kind = "list of URLs"
)

// value reads and writes one setting as text.
type value struct {
	kind kind
	get  func() string // "" if the setting is empty
	set  func(string) error
	// setItems takes a list of the file whose items may have commas. It is nil for most options.
	setItems func([]string)
}

// bound returns the value of a variable, usually a field of config.Config.
func bound[T any](k kind, p *T, format func(T) string, parse func(string) (T, error)) value {
	return value{
		kind: k,
		get:  func() string { return format(*p) },
		set: func(s string) error {
			v, err := parse(s)
			if err == nil {
				*p = v
			}
			return err
		},
	}
}

func same(s string) string { return s }

// size is a number of bytes, which may have a unit.
func size(p *int64) value {
	format := func(n int64) string { return strconv.FormatInt(n, 10) }
	return bound(kindSize, p, format, bytesize.Parse)
}

func text(p *string) value {
	return bound(kindText, p, same, func(s string) (string, error) { return s, nil })
}

// optionalText tells an empty text from none.
func optionalText(p **string) value {
	format := func(s *string) string {
		if s == nil {
			return ""
		}
		return *s
	}
	return bound(kindText, p, format, func(s string) (*string, error) { return &s, nil })
}

func boolean(p *bool) value {
	return bound(kindBoolean, p, strconv.FormatBool, func(s string) (bool, error) {
		b, err := strconv.ParseBool(s)
		if err != nil {
			return false, errBoolean
		}
		return b, nil
	})
}

var (
	errNumber   = errors.New("a whole number is expected")
	errBoolean  = errors.New("true or false is expected")
	errDuration = errors.New("a duration such as 10m or 100ms is expected")
)

// number parses a whole number and refuses one that T cannot hold.
func number[T int | int64](p *T) value {
	format := func(n T) string { return strconv.FormatInt(int64(n), 10) }
	return bound(kindNumber, p, format, func(s string) (T, error) {
		n, err := strconv.ParseInt(s, 0, 64)
		if err != nil || int64(T(n)) != n {
			return 0, errNumber
		}
		return T(n), nil
	})
}

// unsigned is a number that has 64 bits without a sign in etcd. People write the largest one for
// "no limit".
func unsigned(p *int) value {
	v := number(p)
	parse := v.set
	v.set = func(s string) error {
		if n, err := strconv.ParseUint(s, 0, 64); err == nil && n > math.MaxInt {
			s = strconv.Itoa(math.MaxInt)
		}
		return parse(s)
	}
	return v
}

// orSize lets a number also be a size with a unit. The number counts pieces of so many bytes.
func orSize(v value, piece int64) value {
	parse := v.set
	v.set = func(s string) error {
		err := parse(s)
		if err == nil || !strings.HasSuffix(s, "B") {
			return err
		}
		n, err := bytesize.Parse(s)
		if err != nil {
			return err
		}
		return parse(strconv.FormatInt(n/piece, 10))
	}
	return v
}

// count is a whole number that is not negative.
func count[T uint32 | uint64](p *T, bits int) value {
	format := func(n T) string { return strconv.FormatUint(uint64(n), 10) }
	return bound(kindNumber, p, format, func(s string) (T, error) {
		n, err := parseCount(s, bits)
		return T(n), err
	})
}

func parseCount(s string, bits int) (uint64, error) {
	n, err := strconv.ParseUint(s, 0, bits)
	if err != nil {
		most := strconv.FormatUint(1<<bits-1, 10)
		return 0, errors.New("a whole number from 0 to " + most + " is expected")
	}
	return n, nil
}

// milliseconds is a duration that is given as a number.
func milliseconds(p *time.Duration) value {
	format := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	return bound(kindMilliseconds, p, format, func(s string) (time.Duration, error) {
		n, err := parseCount(s, 31)
		return time.Duration(n) * time.Millisecond, err
	})
}

func duration(p *time.Duration) value {
	return bound(kindDuration, p, shortDuration, func(s string) (time.Duration, error) {
		d, err := time.ParseDuration(s)
		if err != nil {
			return 0, errDuration
		}
		return d, nil
	})
}

// shortDuration writes 2h instead of 2h0m0s.
func shortDuration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// list drops empty and repeated items.
func list(p *[]string) value {
	return bound(kindList, p, joined, func(s string) ([]string, error) {
		var items []string
		for item := range strings.SplitSeq(s, ",") {
			if item = strings.TrimSpace(item); item != "" && !slices.Contains(items, item) {
				items = append(items, item)
			}
		}
		return items, nil
	})
}

// commonNames is a list whose items may have commas in the file, such as "Example, Inc". As in
// etcd, commas separate the names in a text. There, such a name would admit each of its parts.
func commonNames(p *[]string) value {
	v := list(p)
	split := v.set
	v.set = func(s string) error {
		if strings.Contains(s, ", ") {
			return errors.New("this may be one name or several: separate names by a comma without " +
				"a space, or write a list in the configuration file, such as ['Example, Inc']")
		}
		return split(s)
	}
	v.setItems = func(items []string) {
		*p = nil
		for _, item := range items {
			if name := strings.TrimSpace(item); name != "" {
				*p = append(*p, name)
			}
		}
	}
	return v
}

func joined(items []string) string { return strings.Join(items, ",") }

// endpoints keeps empty items, which Config.Validate refuses.
func endpoints(p *[]string) value {
	return bound(kindList, p, joined, func(s string) ([]string, error) {
		if s == "" {
			return nil, nil
		}
		return strings.Split(strings.ReplaceAll(s, " ", ""), ","), nil
	})
}

// urlsWith keeps the URLs that it has if the value is empty, as etcd does.
func urlsWith(p *[]url.URL, parse func(string) ([]url.URL, error)) value {
	return bound(kindURLs, p, joinedURLs, func(s string) ([]url.URL, error) {
		if s == "" {
			return *p, nil
		}
		return parse(s)
	})
}

var emptyPort = regexp.MustCompile(`(https?://[^,]*:)\s*(,|$)`)

// parseListenURLs lets the system choose a port that is empty.
func parseListenURLs(s string) ([]url.URL, error) {
	return serverurl.Parse(emptyPort.ReplaceAllString(s, "${1}0${2}"))
}

func urls(p *[]url.URL) value { return urlsWith(p, parseListenURLs) }

func peerURLs(p *[]url.URL) value { return urlsWith(p, serverurl.Parse) }

func clientURLs(p *[]url.URL) value {
	return urlsWith(p, func(s string) ([]url.URL, error) {
		us, err := serverurl.ParseAdvertised(s)
		slices.SortFunc(us, byText)
		return us, err
	})
}

func optionalURLs(p *[]url.URL) value {
	return bound(kindURLs, p, joinedURLs, func(s string) ([]url.URL, error) {
		if s == "" {
			return nil, nil
		}
		return parseListenURLs(s)
	})
}

func joinedURLs(us []url.URL) string {
	var items []string
	for _, u := range us {
		items = append(items, u.String())
	}
	return joined(items)
}

// initialCluster remembers that the list was given as an empty one: a script whose variable is not
// set must not start a cluster of its own.
func initialCluster(c *config.Config) value {
	v := text(&c.InitialCluster)
	v.set = func(s string) error {
		c.InitialCluster = s
		c.RequireInitialCluster = s == ""
		return nil
	}
	return v
}

// checkAlone reports what is wrong with a value when all other options have their defaults.
func (o *option) checkAlone(v string) error {
	c := config.Default()
	options := newTable(&c)
	i := slices.IndexFunc(options, func(other *option) bool { return other.name == o.name })
	if err := options[i].set(v); err != nil {
		return err
	}
	return c.Validate()
}
