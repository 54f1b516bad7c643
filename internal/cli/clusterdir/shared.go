package clusterdir

import (
	"bytes"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Inherited names the options that an operator has added to the folders of the other members.
type Inherited struct {
	// Shared are those that the new member has got.
	Shared []string
	// Uneven are those that it lacks, because they differ between the others, or name a machine.
	Uneven []string
}

var (
	// optionBlock matches a key of the top level, and the lines that continue it.
	optionBlock = regexp.MustCompile(`(?m)^([\w-]+):.*\n(?:[ \t-].*\n)*`)
	// ownOption matches the keys that each member has for itself, or only for one start.
	ownOption = regexp.MustCompile(`^(name|initial-.*|found-until|force-new-cluster|` +
		`(listen|advertise)-(client|peer)-urls)$`)
	// placeOption matches the keys that describe a machine, even if all machines are alike so far.
	placeOption = regexp.MustCompile(`^(zone|leader-priority)$`)
)

// options returns the blocks of a file by their keys. It works on the text, so that the new file
// has the operator's own words.
func options(text string) map[string]string {
	all := map[string]string{}
	for _, found := range optionBlock.FindAllStringSubmatch(text+"\n", -1) {
		if !ownOption.MatchString(found[1]) {
			all[found[1]] = found[0]
		}
	}
	return all
}

// inherit gives a new member in out the options that the folders of all others share, and the files
// in these folders that the options name.
func (d *Dir) inherit(out files, m Member, others []Member) (got Inherited) {
	path := d.Path(m.Name, configFile)
	text := string(out[path])
	own := options(text)
	var from []Member
	blocks := map[string][]string{}
	for _, o := range others {
		theirs, err := os.ReadFile(d.Path(o.Name, configFile))
		if err != nil {
			continue // the operator may have moved the folder
		}
		from = append(from, o)
		moved := strings.ReplaceAll(string(theirs), d.Path(o.Name)+"/", d.Path(m.Name)+"/")
		for key, block := range options(moved) {
			blocks[key] = append(blocks[key], block)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(blocks)) {
		all := blocks[key]
		block, count := all[0], len(all)
		listens := strings.HasPrefix(key, "listen-") &&
			(d.Local || strings.Contains(block, from[0].Host))
		switch differ := len(slices.Compact(all)) > 1; {
		case !differ && block == own[key]:
		case differ || count < len(from) || listens || placeOption.MatchString(key):
			got.Uneven = append(got.Uneven, key)
		case own[key] != "":
			text = strings.Replace(text, "\n"+own[key], "\n"+block, 1)
			got.Shared = append(got.Shared, key)
		default:
			text += "\n" + block
			got.Shared = append(got.Shared, key)
		}
	}
	if out[path] = []byte(text); len(from) > 0 {
		d.inheritFiles(out, m, from, options(text))
	}
	return got
}

func (d *Dir) inheritFiles(out files, m Member, from []Member, blocks map[string]string) {
	var settings string
	for _, block := range blocks {
		if strings.Contains(block, "-file:") { // a log is named by a path or an output
			settings += block
		}
	}
	entries, _ := os.ReadDir(d.Path(from[0].Name)) // it has just read a file there
	for _, e := range entries {
		name := e.Name()
		named := strings.Contains(settings, d.installed(m, name)) ||
			name == "archive.env" && blocks["archive"] != ""
		if _, made := out[d.Path(m.Name, name)]; made || !named {
			continue
		}
		content, err := os.ReadFile(d.Path(from[0].Name, name))
		if err == nil && !slices.ContainsFunc(from, func(o Member) bool {
			theirs, err := os.ReadFile(d.Path(o.Name, name))
			return err != nil || !bytes.Equal(theirs, content)
		}) {
			out[d.Path(m.Name, name)] = content
		}
	}
}
