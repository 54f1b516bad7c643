package kube

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"io"
	"math"
	"reflect"

	"github.com/fxamacker/cbor/v2"
)

// An API server encodes an object, may compress it, and may then encrypt it.
const (
	encryptionMagic = "k8s:enc:"
	kmsMagic        = encryptionMagic + "kms:v2:"
	frameMagic      = "\x00k8s"
	cborMagic       = "\xd9\xd9\xf7"

	frameHeader = 9 // the magic, the algorithm, and a CRC-32C of all other bytes
	// maxExpanded is the size up to which an API server compresses and expands values.
	maxExpanded = 1536<<10 - 64<<10
)

// Form is how an API server has wrapped a value. For an encrypted one, that is the provider and
// the name of the key, such as "k8s:enc:aescbc:v1:key1:".
type Form string

// These are the forms without encryption.
const (
	Plain      Form = "plain"
	Compressed Form = "compressed"
)

// Encrypted reports whether the form names a key.
func (f Form) Encrypted() bool { return IsEncrypted([]byte(f)) }

// IsEncrypted reports whether the API server has encrypted a value.
func IsEncrypted(value []byte) bool { return bytes.HasPrefix(value, []byte(encryptionMagic)) }

// FormOf returns the form of a value.
func FormOf(value []byte) Form {
	switch {
	case IsEncrypted(value):
		parts := bytes.SplitAfterN(value, []byte(":"), 6)
		data := parts[len(parts)-1]
		form := Form(value[:len(value)-len(data)])
		if bytes.HasPrefix(value, []byte(kmsMagic)) { // one plugin has many keys
			form += Form(node{data: data}.get(field{2, "keyID"}).text())
		}
		return form
	case bytes.HasPrefix(value, []byte(frameMagic)):
		return Compressed
	}
	return Plain
}

// IsStored reports whether a value looks like one of an API server, also if it is not readable.
func IsStored(value []byte) bool {
	return FormOf(value) != Plain || bytes.HasPrefix(value, []byte(magic)) ||
		bytes.HasPrefix(value, []byte(cborMagic)) || Decode(value).Kind != ""
}

// Expand returns a value without compression, and CBOR as JSON. It returns all others, and damaged
// ones, as they are.
func Expand(value []byte) []byte {
	if plain, ok := unframe(value); ok {
		value = plain
	}
	var tree any
	if bytes.HasPrefix(value, []byte(cborMagic)) && cborMode.Unmarshal(value, &tree) == nil {
		if text, err := json.Marshal(tree); err == nil {
			return text
		}
	}
	return value
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// unframe reads the frame of Kubernetes 1.38, as its package storage/value/compression does.
func unframe(frame []byte) ([]byte, bool) {
	if len(frame) < frameHeader || FormOf(frame) != Compressed {
		return nil, false
	}
	const stored, deflated = 0, 1
	algorithm, body := frame[4], frame[frameHeader:]
	sum := crc32.Update(crc32.Checksum(frame[:5], castagnoli), castagnoli, body)
	if sum != binary.LittleEndian.Uint32(frame[5:]) {
		return nil, false
	}
	size, n := binary.Uvarint(body)
	if algorithm != deflated || n <= 0 || size > maxExpanded {
		return body, algorithm == stored
	}
	in := bytes.NewReader(body[n:])
	plain, err := io.ReadAll(io.LimitReader(flate.NewReader(in), int64(size)+1))
	return plain, err == nil && uint64(len(plain)) == size && in.Len() == 0
}

// cborMode reads what Kubernetes writes: texts are byte strings, and bytes have the tag for base64.
// The library checks each length against the input before it allocates.
var cborMode, _ = cbor.DecOptions{ // a test shows that they are valid
	MaxNestedLevels:       10_000,
	MaxArrayElements:      math.MaxInt32,
	MaxMapPairs:           math.MaxInt32,
	DefaultMapType:        reflect.TypeFor[map[string]any](),
	DefaultByteStringType: reflect.TypeFor[string](),
	ByteStringToString:    cbor.ByteStringToStringAllowedWithExpectedLaterEncoding,
}.DecMode()

// OwnerNames returns the names of an object's owners. It is much faster than Decode for a value
// without any.
func OwnerNames(value []byte) (names []string) {
	value = Expand(value)
	body := node{value, true}
	if rest, ok := bytes.CutPrefix(value, []byte(magic)); ok {
		body = node{data: rest}.get(envelopeObject)
	} else if !bytes.Contains(value, []byte(`"ownerReferences"`)) {
		return nil
	}
	for _, owner := range body.get(field{1, "metadata"}).all(field{13, "ownerReferences"}) {
		names = append(names, owner.get(field{3, "name"}).text())
	}
	return names
}
