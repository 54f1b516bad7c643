package doctor

import (
	"fmt"
	"slices"
	"strconv"
)

// PrefixQuota is the code of the findings about the quotas of prefixes.
const PrefixQuota = "prefix-quota"

// PrefixUse is the quota of a prefix, and its use. A maximum of 0 is no limit.
type PrefixUse struct {
	Prefix   string
	Keys     int64
	MaxKeys  int64
	Bytes    int64
	MaxBytes int64
}

// Fullest returns the limit that is nearer, as the name of its flag, and its use in percent.
func (u PrefixUse) Fullest() (flag string, percent int) {
	if u.MaxKeys > 0 {
		flag, percent = "--max-keys", int(100*u.Keys/u.MaxKeys)
	}
	if u.MaxBytes > 0 && int(100*u.Bytes/u.MaxBytes) >= percent {
		flag, percent = "--max-bytes", int(100*u.Bytes/u.MaxBytes)
	}
	return flag, percent
}

func (j *judge) prefixQuotas() {
	if percent := j.newest().FullestPrefix; percent >= 100*quotaLimit {
		j.add(Finding{
			Code:   PrefixQuota,
			What:   fmt.Sprintf("a prefix uses %d %% of its quota", percent),
			Advice: "a user with the role root sees which one, here and in `cairn limit list`",
			Values: values{"percent": strconv.Itoa(percent)},
		})
	}
}

// NamePrefixes returns the findings for a user who may see all limits: each nearly full prefix has
// its own. It does not change found.
func NamePrefixes(found []Finding, uses func() []PrefixUse) []Finding {
	i := slices.IndexFunc(found, func(f Finding) bool { return f.Code == PrefixQuota })
	if i < 0 {
		return found
	}
	var named []Finding
	for _, u := range uses() {
		flag, percent := u.Fullest()
		if percent < 100*quotaLimit {
			continue
		}
		prefix := strconv.Quote(u.Prefix)
		named = append(named, Finding{
			Code:  PrefixQuota,
			Where: found[i].Where,
			What:  fmt.Sprintf("the prefix %s uses %d %% of its quota (%s)", prefix, percent, flag),
			Advice: "writes that would exceed the quota fail. Delete keys, or raise it with " +
				"`cairn limit set`, which replaces all limits of the prefix",
			Values: values{"prefix": prefix, "percent": strconv.Itoa(percent), "flag": flag},
		})
	}
	if named == nil {
		return found
	}
	return slices.Concat(found[:i], named, found[i+1:])
}
