package kube

import (
	"fmt"
	"math/big"
	"net/netip"
	"slices"
)

// Allocation is something that a cluster gives to only one object.
type Allocation struct {
	Pool  string
	Value string
	Path  string // of its field, for a JSON patch
}

// These are the pools.
const (
	AddressPool  = "address"
	NodePortPool = "node port"
	PodRangePool = "range"
	VolumePool   = "volume"
)

func (a Allocation) String() string { return a.Pool + " " + a.Value }

// allocatedField is a field of a spec that holds an Allocation.
type allocatedField struct {
	pool  string
	list  field // if set, each of its items has the field
	field field
}

// Allocations returns those of an object in a folder. Two fields may hold the same one.
func (o Object) Allocations(folder string) (all []Allocation) {
	for _, row := range (Key{Folder: folder}).Kind().allocations {
		add := func(parent node, path string) {
			for _, n := range parent.all(row.field) {
				value := n.text()
				if row.pool == NodePortPool && n.number() == 0 {
					continue
				} else if row.pool == NodePortPool {
					value = fmt.Sprint(n.number())
				}
				if value != "" && value != "None" {
					all = append(all, Allocation{row.pool, value, path + row.field.name})
				}
			}
		}
		if row.list == (field{}) {
			add(o.body.get(spec), "/spec/")
			continue
		}
		for i, item := range o.body.get(spec).all(row.list) {
			add(item, fmt.Sprintf("/spec/%s/%d/", row.list.name, i))
		}
	}
	return all
}

// Covers reports whether a ServiceCIDR has an address.
func (o Object) Covers(address string) bool {
	parsed, _ := netip.ParseAddr(address) // no range has an invalid one
	return slices.ContainsFunc(o.body.get(spec).all(field{1, "cidrs"}), func(n node) bool {
		prefix, err := netip.ParsePrefix(n.text())
		return err == nil && prefix.Contains(parsed)
	})
}

// NodePortMap is the bitmap in which the API servers note the node ports that they have given out.
var NodePortMap = Key{Folder: allocationMaps, Name: "servicenodeports"}

// WithNodePort marks a port in the NodePortMap. ok is false if the map has no place for it.
func (o Object) WithNodePort(port string) (_ Object, ok bool) {
	var first, last, number uint16
	ports, bitmap := o.body.get(field{2, "range"}).text(), field{3, "data"}
	_, err := fmt.Sscanf(ports+" "+port, "%d-%d %d", &first, &last, &number)
	if err != nil || !o.IsProtobuf() || number < first || number > last {
		return o, false
	}

	bits := new(big.Int).SetBytes(o.body.get(bitmap).data)
	bits.SetBit(bits, int(number-first), 1)
	o.body = o.body.with(bitmap, node{data: bits.Bytes()})
	return o, true
}
