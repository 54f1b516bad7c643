package kube

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

const magic = "k8s\x00" // is followed by an envelope with the kind and the object

var (
	envelopeType   = field{number: 1}
	envelopeObject = field{number: 2}
	spec           = field{2, "spec"}
	status         = field{3, "status"}
	leaseHolder    = field{1, "holderIdentity"}
)

// Object is a decoded value. Kind is empty if the value is encrypted, or is no object.
type Object struct {
	APIVersion string   `json:"apiVersion"`
	Kind       string   `json:"kind"`
	Namespace  string   `json:"namespace,omitempty"`
	Name       string   `json:"name"`
	UID        string   `json:"uid,omitempty"`
	Deleting   bool     `json:"deleting,omitempty"` // it has a deletionTimestamp
	Owners     []Owner  `json:"owners,omitempty"`
	Finalizers []string `json:"finalizers,omitempty"`

	envelope node
	body     node
}

// Owner is an object without which the garbage collector deletes another one.
type Owner struct {
	Kind       string `json:"kind"`
	Name       string `json:"name"`
	UID        string `json:"uid"`
	Controller bool   `json:"controller,omitempty"`
}

// Decode reads a value.
func Decode(value []byte) Object {
	value = Expand(value)
	o := Object{body: node{value, true}}
	kind := o.body
	if rest, ok := bytes.CutPrefix(value, []byte(magic)); ok {
		o.envelope = node{data: rest}
		kind, o.body = o.envelope.get(envelopeType), o.envelope.get(envelopeObject)
	} else if !bytes.Contains(value, []byte(`"apiVersion"`)) {
		return Object{}
	}
	meta := o.body.get(field{1, "metadata"})
	o.APIVersion = kind.get(field{1, "apiVersion"}).text()
	o.Kind = kind.get(field{2, "kind"}).text()
	if o.APIVersion == "" || o.Kind == "" || meta.data == nil {
		return Object{}
	}
	o.Name, o.Namespace = meta.get(field{1, "name"}).text(), meta.get(field{3, "namespace"}).text()
	o.UID = meta.get(field{5, "uid"}).text()
	o.Deleting = len(meta.get(field{9, "deletionTimestamp"}).data) > 0
	for _, n := range meta.all(field{13, "ownerReferences"}) {
		o.Owners = append(o.Owners, Owner{
			n.get(field{1, "kind"}).text(), n.get(field{3, "name"}).text(),
			n.get(field{4, "uid"}).text(), n.get(field{6, "controller"}).number() == 1})
	}
	for _, n := range meta.all(finalizers) {
		o.Finalizers = append(o.Finalizers, n.text())
	}
	return o
}

// Metadata returns the object without a reference to its value.
func (o Object) Metadata() Object {
	o.envelope, o.body = node{}, node{}
	return o
}

// Controlled reports whether a controller manages the object.
func (o Object) Controlled() bool {
	return slices.ContainsFunc(o.Owners, func(w Owner) bool { return w.Controller })
}

// Volume returns the name of the volume of a PersistentVolumeClaim.
func (o Object) Volume() string { return o.body.get(spec).get(field{3, "volumeName"}).text() }

// Claim returns the UID of the claim of a PersistentVolume, and whether the volume outlasts it.
func (o Object) Claim() (uid string, retained bool) {
	s := o.body.get(spec)
	return s.get(field{4, "claimRef"}).get(field{4, "uid"}).text(),
		s.get(field{5, "persistentVolumeReclaimPolicy"}).text() == "Retain"
}

// Holder returns who holds a Lease, and for how long after each renewal.
func (o Object) Holder() (string, time.Duration) {
	s := o.body.get(spec)
	return s.get(leaseHolder).text(),
		time.Duration(int32(s.get(field{2, "leaseDurationSeconds"}).number())) * time.Second
}

// HeldBy returns the value of a Lease after a holder has renewed it. "" releases it.
func (o Object) HeldBy(holder string, now time.Time) []byte {
	name, stamp := node{data: []byte(holder)}, node{}
	for i, n := range []int64{now.Unix(), int64(now.Truncate(time.Microsecond).Nanosecond())} {
		stamp.data = protowire.AppendTag(stamp.data, protowire.Number(i+1), protowire.VarintType)
		stamp.data = protowire.AppendVarint(stamp.data, uint64(n))
	}
	if o.body.isJSON {
		name.data, _ = json.Marshal(holder)
		stamp.data = now.UTC().AppendFormat(nil, `"2006-01-02T15:04:05.000000Z"`)
	}
	held := o.body.get(spec).with(leaseHolder, name).with(field{4, "renewTime"}, stamp)
	return o.encode(o.body.with(spec, held))
}

// encode returns the value of the object with another body. CBOR becomes JSON, and nothing is
// compressed: each API server reads that.
func (o Object) encode(body node) []byte {
	if body.isJSON {
		return body.data
	}
	return append([]byte(magic), o.envelope.with(envelopeObject, body).data...)
}
