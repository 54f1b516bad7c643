package keylayout

import (
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"strings"
)

// Some layouts have a field of their own for these keys of the metadata.
const (
	metaVersion  = "version"
	metaWeight   = "weight"
	metaProtocol = "protocol"
)

// maxMetadataBytes keeps the list of a service small: each caller reads all of it.
const maxMetadataBytes = 4 << 10

// metadataWord matches what each template may print without quotes.
var metadataWord = regexp.MustCompile(`^[\w.,:/@+-]+$`)

// WithMetadata checks pairs KEY=VALUE, and returns the instance with them.
func (a Announcement) WithMetadata(pairs []string) (Announcement, error) {
	if len(strings.Join(pairs, "")) > maxMetadataBytes {
		return a, fmt.Errorf("the metadata have more than %d bytes: give fewer", maxMetadataBytes)
	}
	a.metadata = nil
	if len(pairs) > 0 {
		a.metadata = map[string]string{}
	}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		if !metadataWord.MatchString(key) || !metadataWord.MatchString(value) {
			return a, fmt.Errorf("%q is no metadata: give one KEY=VALUE of letters, digits and "+
				"_.,:/@+-, such as zone=a", pair)
		}
		if _, repeated := a.metadata[key]; repeated {
			return a, fmt.Errorf("the metadata have %s twice: give each key once", key)
		}
		if err := a.Layout.checkMetadata(key, value); err != nil {
			return a, err
		}
		a.metadata[key] = value
	}
	return a, nil
}

func (l Layout) checkMetadata(key, value string) error {
	weight, notNumber := strconv.ParseUint(value, 10, 16)
	switch {
	case l.name == Traefik, l.name == GoZero:
		return fmt.Errorf("the layout %s stores only an address: leave out %s=%s", l.name, key, value)
	case l.name == CoreDNS && key != metaWeight:
		return fmt.Errorf("the layout %s stores only a weight: leave out %s=%s", l.name, key, value)
	case l.name == GoMicro && key == metaProtocol:
		return fmt.Errorf("the layout %s takes the protocol from the address: give it as "+
			"SCHEME://HOST:PORT", l.name)
	// Kitex and CoreDNS would replace the weight 0 by their default, and send calls.
	case key == metaWeight && l.name != Endpoints && (notNumber != nil || weight == 0):
		return fmt.Errorf("%q is no weight: give a whole number from 1 to 65535", value)
	}
	return nil
}

// weight returns 0 for an instance without one.
func (a Announcement) weight() int {
	weight, _ := strconv.Atoi(a.metadata[metaWeight]) // WithMetadata has checked it
	return weight
}

// metadataWithout leaves out a key that has its own field. The result is never nil.
func (a Announcement) metadataWithout(key string) map[string]string {
	rest := map[string]string{}
	maps.Copy(rest, a.metadata)
	delete(rest, key)
	return rest
}
