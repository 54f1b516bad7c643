//go:build e2e

package release

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// 0.10.0 is the last release whose record of a job has no period. Machines are upgraded one by one.
func TestAMachineOfAnEarlierReleaseSharesAJob(t *testing.T) {
	programs := []string{must(Build("0.10.0"))(t), process.Binary}
	member := process.StartSingle(t)
	ctx := testtime.Context(t)
	c, err := client.Connect(ctx, member.Client)
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	run := func(program string, args ...string) string {
		args = append([]string{"--endpoints", member.Client}, args...)
		return string(must(output("", program, args...))(t))
	}

	for i, first := range programs {
		name, second := fmt.Sprint("job", i), programs[1-i]
		job := []string{"lock", name, "--once-per", "876000h", "--", "echo", "ran"}
		require.Equal(t, "ran\n", run(first, job...))
		require.Empty(t, run(second, job...))
		require.Regexp(t, name+" .* ok\n$", run(second, "locks", name))

		// The same record, but from an earlier period.
		key := name + jobrecord.Suffix
		r := must(jobrecord.Parse(key, must(c.Get(ctx, key))(t).Kvs[0].Value))(t)
		require.Equal(t, first == process.Binary, r.Period() > 0)
		r.Started = r.Started.AddDate(-100, 0, 0)
		must(c.Put(ctx, key, r.Encode()))(t)
		require.Equal(t, "ran\n", run(second, job...))
		require.Empty(t, run(first, job...))
	}
}
