package archive

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"os"
	"slices"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Each file of the local history ends with a summary of a bounded size. A start reads only that,
// and a query opens only the files whose summaries can have its keys or its time.

const (
	// skippableFrame begins a frame that each reader of zstd skips, also that of earlier releases.
	skippableFrame = 0x184d2a50
	longestSummary = 1 << 20

	summaryPrefixes = 48
	longestPrefix   = 96
)

// summarize drops what only the first line of the file needs.
func (f *localFile) summarize() {
	f.Times, f.StepsBack = outlineOf(f.Times)
	f.Endings = nil
}

// appendSummary ends the frame with the size of its line, so that a reader finds it from the end.
func appendSummary(data []byte, f *localFile) []byte {
	line := appendChecked(nil, f)
	data = binary.LittleEndian.AppendUint32(data, skippableFrame)
	data = binary.LittleEndian.AppendUint32(data, uint32(len(line)+4))
	return binary.LittleEndian.AppendUint32(append(data, line...), uint32(len(line)))
}

// readLocalSummary returns nil for a file that is damaged, or from a later release. Releases up to
// 0.11.0 have written no summary, so the first line stands in, and the keys are not known.
func readLocalSummary(path string) (*localFile, error) {
	line, size, err := readLastFrame(path)
	if err != nil {
		return nil, err
	}
	f := &localFile{size: size}
	if json.Unmarshal(checked(line), f) == nil && f.Format == localFormat {
		return f, nil
	}
	f, err = readLocalHeader(path)
	if f != nil {
		f.summarize()
	}
	return f, err
}

func readLastFrame(path string) (line []byte, fileSize int64, _ error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = file.Close() }()
	var field [4]byte
	info, err := file.Stat()
	if err != nil || info.Size() < int64(len(field)) {
		return nil, 0, err
	}
	end := info.Size() - int64(len(field))
	if _, err := file.ReadAt(field[:], end); err != nil {
		return nil, 0, err
	}
	size := int64(binary.LittleEndian.Uint32(field[:]))
	if size > min(end, longestSummary) {
		return nil, 0, nil
	}
	line = make([]byte, size)
	_, err = file.ReadAt(line, end-size)
	return line, info.Size(), err
}

// packPrefixes returns localFile.Keys: each prefix follows a byte with its length.
func packPrefixes(keys []string) (packed []byte) {
	for i, key := range keys {
		keys[i] = key[:min(len(key), longestPrefix)]
	}
	slices.Sort(keys)
	for _, prefix := range cover(slices.Compact(keys), summaryPrefixes) {
		packed = append(append(packed, byte(len(prefix))), prefix...)
	}
	return packed
}

// cover returns at most limit prefixes that cover some sorted, distinct keys. Each branch gets a
// fair share, so a thousand tasks do not blur the few settings beside them.
func cover(keys []string, limit int) (prefixes []string) {
	if len(keys) <= limit {
		return keys
	}
	first, last, common := keys[0], keys[len(keys)-1], 0
	for common < len(first) && first[common] == last[common] {
		common++
	}
	if common == len(first) {
		return []string{first}
	}
	var branches [][]string
	for from, i := 0, 1; i <= len(keys); i++ {
		if i == len(keys) || keys[i][common] != keys[from][common] {
			branches, from = append(branches, keys[from:i]), i
		}
	}
	if len(branches) > limit {
		return []string{first[:common]}
	}
	slices.SortStableFunc(branches, func(a, b []string) int { return cmp.Compare(len(a), len(b)) })
	for i, branch := range branches {
		prefixes = append(prefixes, cover(branch, (limit-len(prefixes))/(len(branches)-i))...)
	}
	return prefixes
}

// mayHave reports false only if the file has no change of the keys.
func (f *localFile) mayHave(keys wire.Range) bool {
	for rest := f.Keys; len(rest) > 0; {
		end := 1 + int(rest[0])
		if end > len(rest) || wire.Prefix(string(rest[1:end])).Overlaps(keys) {
			return true
		}
		rest = rest[end:]
	}
	return len(f.Keys) == 0
}
