package certificates

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"testing"

	"golang.org/x/net/dns/dnsmessage"
)

// reverseNames has the names of the addresses from 127.0.9.0 on. Only m1.db.test has an address:
// the last one.
var reverseNames = []string{"", "m1.db.test.", "pod-1.m1.db.test.", "db.test.", "xdb.test.",
	"m1.db.test.other.test.", ""}

// useFakeDNS answers all lookups inside of the process.
func useFakeDNS(t *testing.T) {
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	net.DefaultResolver = &net.Resolver{PreferGo: true,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go answerLookup(server)
			return client, nil
		}}
}

func answerLookup(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	var size uint16
	_ = binary.Read(conn, binary.BigEndian, &size)
	query, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
	var m dnsmessage.Message
	if m.Unpack(query) != nil {
		return // the resolver has given up
	}
	q := m.Questions[0]
	m.Response, m.Authoritative = true, true
	answer := func(body dnsmessage.ResourceBody) {
		header := dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}
		m.Answers = []dnsmessage.Resource{{Header: header, Body: body}}
	}
	if q.Type == dnsmessage.TypeA && q.Name.String() == "m1.db.test." {
		answer(&dnsmessage.AResource{A: [4]byte{127, 0, 9, byte(len(reverseNames) - 1)}})
	}
	for i, name := range reverseNames {
		if name != "" && q.Name.String() == fmt.Sprintf("%d.9.0.127.in-addr.arpa.", i) {
			answer(&dnsmessage.PTRResource{PTR: dnsmessage.MustNewName(name)})
		}
	}
	packed, _ := m.Pack()
	_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(packed))), packed...))
}
