package flags

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/config"
)

func (t *table) archive(c *config.ArchiveConfig) {
	t.group = "Archive"
	t.add("archive", text(&c.URL),
		"Copy each write to s3://BUCKET/PREFIX, or to a directory that all members share, so that "+
			"cairn restore can restore any second. S3 takes the usual AWS_ variables.")
	t.add("archive-key-file", text(&c.KeyFile),
		"File with the key that encrypts the archive; 'cairn archive key' makes one. The "+
			"value none turns encryption off. Required with --archive.")
	t.add("archive-keep", days(&c.Keep), "How far back a restore can go, such as 30d or 12h.")
	t.add("archive-every", duration(&c.Every), "Time between two uploads, at most 30s.")
}

func (t *table) localHistory(c *config.Config) {
	t.add("history-keep", days(&c.HistoryKeep),
		"How long this member keeps changed and deleted values on its disk, such as 24h, "+
			"so that cairn undo works after a compaction. At most 365d. With 0, the member "+
			"saves no new changes.")
}

// days is a duration that may also be a number of days.
func days(p *time.Duration) value {
	const day = 24 * time.Hour
	format := func(d time.Duration) string {
		if d > 0 && d%day == 0 {
			return fmt.Sprintf("%dd", d/day)
		}
		return shortDuration(d)
	}
	return bound(kindText, p, format, func(s string) (time.Duration, error) {
		number, inDays := strings.CutSuffix(s, "d")
		if n, err := strconv.ParseUint(number, 10, 16); inDays && err == nil {
			return time.Duration(n) * day, nil
		}
		d, err := time.ParseDuration(s)
		if err != nil {
			return 0, errors.New("a duration such as 7d or 12h is expected")
		}
		return d, nil
	})
}
