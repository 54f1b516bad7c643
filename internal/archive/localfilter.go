package archive

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"os"
)

// The prefixes of a summary cannot tell the keys of a busy folder apart. So each file also has a
// Bloom filter of its keys (docs/format/datadir.md). It grows with the keys, so it stays on the
// disk. All bits of a key are in one block, and a look reads only that.

const (
	blockBytes = 64
	bitsBytes  = blockBytes - crc32.Size
	// With these numbers, a look at one key reads about one in 3,000 files in vain.
	keysInBlock = 24
	bitsOfKey   = 12
)

// placeKey returns the offset of a key's block in the filter, and its bits in that block.
func placeKey(key string, blocks int64) (offset int64, bits [bitsOfKey]uint16) {
	sum := sha256.Sum256([]byte(key))
	for i := range bits {
		bits[i] = binary.LittleEndian.Uint16(sum[8+2*i:]) % (8 * bitsBytes)
	}
	return int64(binary.LittleEndian.Uint64(sum[:])%uint64(blocks)) * blockBytes, bits
}

// appendFilter adds the frame with the filter of some distinct keys, and notes its place in f.
func appendFilter(data []byte, f *localFile, keys []string) []byte {
	f.FilterBlocks = int64(len(keys)/keysInBlock + 1)
	filter := make([]byte, f.FilterBlocks*blockBytes)
	for _, key := range keys {
		offset, bits := placeKey(key, f.FilterBlocks)
		for _, bit := range bits {
			filter[offset+int64(bit/8)] |= 1 << (bit % 8)
		}
	}
	for rest := filter; len(rest) > 0; rest = rest[blockBytes:] {
		binary.LittleEndian.PutUint32(rest[bitsBytes:], crc32.ChecksumIEEE(rest[:bitsBytes]))
	}
	data = binary.LittleEndian.AppendUint32(data, skippableFrame)
	data = binary.LittleEndian.AppendUint32(data, uint32(len(filter)))
	f.FilterAt = int64(len(data))
	return append(data, filter...)
}

// lacks reports whether an intact filter proves that a file has no change of a key. After an error,
// the caller reads the file, and so learns whether its changes are damaged, too.
func (l *Local) lacks(f *localFile, key string) bool {
	if f.FilterBlocks <= 0 {
		return false
	}
	file, err := os.Open(l.path(f.From))
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	offset, bits := placeKey(key, f.FilterBlocks)
	var block [blockBytes]byte
	_, err = file.ReadAt(block[:], f.FilterAt+offset)
	sum := binary.LittleEndian.Uint32(block[bitsBytes:])
	if err != nil || sum != crc32.ChecksumIEEE(block[:bitsBytes]) {
		return false
	}
	for _, bit := range bits {
		if block[bit/8]&(1<<(bit%8)) == 0 {
			return true
		}
	}
	return false
}
