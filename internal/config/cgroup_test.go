package config

import (
	"testing"
	"testing/fstest"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/stretchr/testify/require"
)

func TestContainerMemory(t *testing.T) {
	const unit = `/system.slice/a\x2db.service`
	for name, c := range map[string]struct {
		group, top string
		high       map[string]string // by the directory below the mount point
		hard, want uint64            // 0 stands for no limit
	}{
		"of the unit": {group: "0::" + unit, top: "/", want: 100,
			high: map[string]string{unit: "100", "/system.slice": "max", "/other": "1"}},
		"of a parent": {group: "0::" + unit, top: "/", hard: 300, want: 100,
			high: map[string]string{unit: "200", "/system.slice": "100"}},
		"memory.max is lower": {group: "0::" + unit, top: "/", hard: 50, want: 50,
			high: map[string]string{unit: "100"}},
		"in a namespace": {group: "0::/", top: "/", want: 100, high: map[string]string{"": "100"}},
		"a part is mounted": {group: "0::" + unit + "/in", top: `/system.slice/a\134x2db.service`,
			want: 100, high: map[string]string{"/in": "100", "": "200"}},
		"another part is mounted": {group: "0::/ab", top: "/a", high: map[string]string{"": "1"}},
		"outside of the namespace": {group: "0::/../a", top: "/",
			high: map[string]string{"": "1"}},
		"cgroup v1": {group: "10:memory:/a", top: "/", hard: 50, want: 50,
			high: map[string]string{"": "1"}},
		"none": {group: "0::" + unit, top: "/", high: map[string]string{unit: "max"}},
	} {
		t.Run(name, func(t *testing.T) {
			root := fstest.MapFS{
				"proc/self/cgroup": {Data: []byte("1:cpu:/\n" + c.group + "\n")},
				"proc/self/mountinfo": {Data: []byte("1 0 8:1 / / rw - ext4 /dev/sda1 rw\n" +
					"2 1 0:9 " + c.top + " /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n")},
			}
			for dir, limit := range c.high {
				file := "sys/fs/cgroup" + dir + "/memory.high"
				root[file] = &fstest.MapFile{Data: []byte(limit + "\n")}
			}
			hard := memlimit.Limit(c.hard)
			if c.hard == 0 {
				hard = noLimit
			}
			got, err := containerMemory(hard, root)
			require.Equal(t, c.want, got)
			require.Equal(t, c.want == 0, err != nil)
		})
	}
}

func noLimit() (uint64, error) { return 0, memlimit.ErrNoLimit }
