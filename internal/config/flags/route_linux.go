package flags

import (
	"encoding/binary"
	"net"
	"slices"
	"syscall"
)

// defaultHost returns the address of this machine on its default route of IPv4, or nil. Of several
// such routes, etcd takes the last.
func defaultHost() (net.IP, error) {
	table, err := syscall.NetlinkRIB(syscall.RTM_GETROUTE, syscall.AF_INET)
	if err != nil {
		return nil, err
	}
	routes, _ := syscall.ParseNetlinkMessage(table)
	for _, m := range slices.Backward(routes) {
		var route syscall.RtMsg
		if _, err := binary.Decode(m.Data, binary.NativeEndian, &route); err != nil ||
			m.Header.Type != syscall.RTM_NEWROUTE || route.Dst_len != 0 ||
			route.Table != syscall.RT_TABLE_MAIN {
			continue
		}
		attrs, _ := syscall.ParseNetlinkRouteAttr(&m)
		device := 0
		for _, a := range attrs {
			switch a.Attr.Type {
			case syscall.RTA_PREFSRC:
				return a.Value, nil
			case syscall.RTA_OIF:
				device = int(binary.NativeEndian.Uint32(a.Value))
			}
		}
		return firstAddress(device), nil
	}
	return nil, nil
}

func firstAddress(device int) net.IP {
	d, err := net.InterfaceByIndex(device)
	if err != nil {
		return nil
	}
	addrs, _ := d.Addrs()
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil {
			return n.IP
		}
	}
	return nil
}
