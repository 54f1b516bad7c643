package measure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cairn-kv/cairn/bench/report"
)

// settingsInGroup is the number of settings below one name of the file.
const settingsInGroup = 20

func applyScene(p *Plan) *scene {
	s := &scene{standalone: true}
	for _, settings := range []int{p.Settings, 10 * p.Settings} {
		work := func(ctx context.Context, a *site) (report.Sample, error) {
			return applyBesideLoad(ctx, a, settings)
		}
		s.rows = append(s.rows, row{
			work:    fmt.Sprintf("apply: %d settings of a YAML file", settings),
			measure: archiveWork(work).measure,
			targets: targets{{Metric: report.OfLoad, Bound: report.AtMost, Value: 1}},
		})
	}
	return s
}

// applyBesideLoad writes the same keys with both commands, each into a new member.
func applyBesideLoad(ctx context.Context, a *site, settings int) (report.Sample, error) {
	yamlFile, jsonFile := filepath.Join(a.dir, "settings.yaml"), filepath.Join(a.dir, "flat.json")
	if err := writeSettings(yamlFile, jsonFile, settings); err != nil {
		return nil, err
	}
	timed := func(args ...string) (report.Sample, error) {
		target, err := a.start(ctx, 1)
		if err != nil {
			return nil, err
		}
		sample, err := a.run(ctx, append(args, "--endpoints", target.Addr)...)
		if err != nil {
			return nil, err
		}
		return sample, errors.Join(holds(ctx, target.Server, settings), target.Kill())
	}
	load, err := timed("load", jsonFile)
	if err != nil {
		return nil, err
	}
	sample, err := timed("apply", yamlFile, loadPrefix, "--expand", "--parts", "--yes")
	if err != nil {
		return nil, err
	}
	sample[report.OfLoad] = sample[report.Time] / load[report.Time]
	return sample, nil
}

func writeSettings(yamlFile, jsonFile string, settings int) error {
	var nested []byte
	keys := map[string]string{}
	for i := range settings {
		group := fmt.Sprint("service-", i/settingsInGroup)
		name := fmt.Sprint("setting-", i%settingsInGroup)
		value := fmt.Sprintf("host-%d.example:80", i)
		if i%settingsInGroup == 0 {
			nested = fmt.Appendf(nested, "%s:\n", group)
		}
		nested = fmt.Appendf(nested, "  %s: %s\n", name, value)
		keys[loadPrefix+"/"+group+"/"+name] = value
	}
	flat, err := json.Marshal(keys)
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(yamlFile, nested, 0o600), os.WriteFile(jsonFile, flat, 0o600))
}
