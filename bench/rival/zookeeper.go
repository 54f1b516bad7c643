package rival

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"path/filepath"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

// zooConfig has the timeouts of Debian's zoo.cfg. All clients come from one address, so their
// number has no limit.
const zooConfig = `tickTime=2000
initLimit=10
syncLimit=5
forceSync=yes
maxClientCnxns=0
clientPortListenBacklog=1024
admin.enableServer=false
clientPortAddress=127.0.0.1
clientPort=%d
dataDir=%s
%s`

// ZooKeeper prepares a cluster of ZooKeeper in dir.
func ZooKeeper(ctx context.Context, dir string) (Cluster, error) {
	version, classPath, err := fetch(ctx, "zookeeper")
	if err != nil {
		return Cluster{}, err
	}
	port, err := ports.Block(3 * Size)
	if err != nil {
		return Cluster{}, err
	}
	var peers []byte
	for i := range Size {
		peers = fmt.Appendf(peers, "server.%d=127.0.0.1:%d:%d\n", i+1, port+Size+i, port+2*Size+i)
	}
	c := Cluster{Version: version}
	for i := range Size {
		s := &server{dir: filepath.Join(dir, fmt.Sprint(i)), addr: fmt.Sprint("127.0.0.1:", port+i)}
		s.command = []string{"java", "-cp", classPath,
			"-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
			"org.apache.zookeeper.server.quorum.QuorumPeerMain", filepath.Join(s.dir, "zoo.cfg")}
		if err := s.configure(map[string]string{"myid": fmt.Sprint(i + 1),
			"zoo.cfg": fmt.Sprintf(zooConfig, port+i, s.dir, peers)}); err != nil {
			return c, err
		}
		c.Members = append(c.Members, zooMember{s})
	}
	return c, nil
}

type zooMember struct{ *server }

func (m zooMember) Leads(ctx context.Context) bool {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", m.addr)
	if err != nil {
		return false
	}
	defer func() { _ = c.Close() }()
	// After an error, the status is empty.
	_ = c.SetDeadline(time.Now().Add(time.Second))
	_, _ = io.WriteString(c, "srvr")
	status, _ := io.ReadAll(c)
	return bytes.Contains(status, []byte("Mode: leader"))
}

func (m zooMember) Connect(ctx context.Context) (Client, error) {
	const buffer = 16 << 10 // by default, 1000 clients take 3 GB
	c, _, err := zk.Connect([]string{m.addr}, 30*time.Second, zk.WithMaxBufferSize(buffer),
		zk.WithMaxConnBufferSize(buffer), zk.WithLogger(log.New(io.Discard, "", 0)),
		zk.WithHostProvider(&eagerHost{ctx: ctx, addr: m.addr}))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, c.Close)
	return zooClient{c}, nil
}

// eagerHost lets a client connect again every 20 ms. Its usual pause of 1 s would count as a part
// of a failover.
type eagerHost struct {
	ctx   context.Context
	addr  string
	tried bool
}

func (*eagerHost) Init([]string) error { return nil }
func (*eagerHost) Len() int            { return 1 }
func (*eagerHost) Connected()          {}

// Next asks for the usual pause only at the end: the client notices there that it is closed.
func (h *eagerHost) Next() (addr string, pause bool) {
	if h.tried {
		time.Sleep(20 * time.Millisecond)
	}
	h.tried = true
	return h.addr, h.ctx.Err() != nil
}

// zooClient cannot cancel single calls. They end with the connection.
type zooClient struct{ conn *zk.Conn }

func (c zooClient) Put(_ context.Context, key string, value []byte) error {
	_, err := c.conn.Set("/"+key, value, -1)
	if errors.Is(err, zk.ErrNoNode) {
		_, err = c.conn.Create("/"+key, value, 0, zk.WorldACL(zk.PermAll))
	}
	return err
}

func (c zooClient) Get(_ context.Context, key string) ([]byte, error) {
	if _, err := c.conn.Sync("/" + key); err != nil {
		return nil, err
	}
	value, _, err := c.conn.Get("/" + key)
	return value, err
}

func (c zooClient) Watch(ctx context.Context, key string, seen func([]byte)) error {
	for {
		value, _, changed, err := c.conn.GetW("/" + key)
		if err != nil {
			return err
		}
		seen(value)
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
