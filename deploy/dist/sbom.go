package main

import (
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"regexp"
	"runtime/debug"
	"time"
)

var notInID = regexp.MustCompile(`[^a-zA-Z0-9.-]+`)

// sbom lists the modules that are in the program, in the format of SPDX 2.3. The list comes from
// the program itself. cyclonedx-gomod writes another format than the manual promises.
func (r *release) sbom(t target, program string) error {
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return err
	}
	name := "cairn-" + r.version + "-" + t.String()
	modules := []*debug.Module{{Path: info.Main.Path, Version: r.version},
		{Path: "std", Version: info.GoVersion}}
	var packages, relations []any
	relate := func(from, kind, to string) {
		relations = append(relations, map[string]string{"spdxElementId": from,
			"relationshipType": kind, "relatedSpdxElement": to})
	}
	const document, none = "SPDXRef-DOCUMENT", "NOASSERTION"
	var main string
	for i, m := range append(modules, info.Deps...) {
		if m.Replace != nil {
			m = m.Replace
		}
		id := "SPDXRef-" + notInID.ReplaceAllString(m.Path+"-"+m.Version, "-")
		licence := none
		if i == 0 {
			main, licence = id, "Apache-2.0"
			relate(document, "DESCRIBES", id)
		} else {
			relate(main, "DEPENDS_ON", id)
		}
		packages = append(packages, map[string]any{
			"name": m.Path, "SPDXID": id, "versionInfo": m.Version, "downloadLocation": none,
			"filesAnalyzed": false, "licenseConcluded": none, "licenseDeclared": licence,
			"copyrightText": none,
			"externalRefs": []any{map[string]string{"referenceCategory": "PACKAGE-MANAGER",
				"referenceType":    "purl",
				"referenceLocator": fmt.Sprintf("pkg:golang/%s@%s", m.Path, m.Version)}},
		})
	}
	b, err := json.MarshalIndent(map[string]any{
		"spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": document, "name": name,
		"documentNamespace": "https://github.com/cairn-kv/cairn/spdx/" + name + "-" + r.commit,
		"creationInfo": map[string]any{"created": r.time.Format(time.RFC3339),
			"creators": []string{"Tool: cairn-dist"}},
		"packages": packages, "relationships": relations,
	}, "", " ")
	if err != nil {
		return err
	}
	return r.write(name+".spdx.json", b)
}
