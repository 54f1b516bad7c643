package rival

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

// consulConfig has Consul's shortest timeouts: by default, they are five times as long. All clients
// come from one address. A member that has failed comes back, so it must not be removed.
const consulConfig = `server = true
bootstrap_expect = %d
node_name = "m%d"
data_dir = %q
bind_addr = "127.0.0.1"
client_addr = "127.0.0.1"
ports { http = %d, server = %d, serf_lan = %d, serf_wan = -1, dns = -1 }
retry_join = [%s]
retry_interval = "200ms"
disable_update_check = true
log_level = "warn"
performance { raft_multiplier = 1 }
limits { http_max_conns_per_client = 10000 }
autopilot { cleanup_dead_servers = false }
`

// Consul prepares a cluster in dir, of conda-forge's Consul or of CONSUL_PROGRAM.
func Consul(ctx context.Context, dir string) (Cluster, error) {
	version, program, err := fetch(ctx, "consul")
	if err != nil {
		return Cluster{}, err
	}
	port, err := ports.Block(3 * Size)
	if err != nil {
		return Cluster{}, err
	}
	raft, gossip := port+Size, port+2*Size
	c := Cluster{Version: version}
	for i := range Size {
		s := &server{dir: filepath.Join(dir, fmt.Sprint(i)), addr: fmt.Sprint("127.0.0.1:", port+i)}
		s.command = []string{program, "agent", "-config-file", filepath.Join(s.dir, "consul.hcl")}
		next := fmt.Sprintf(`"127.0.0.1:%d"`, gossip+(i+1)%Size)
		if err := s.configure(map[string]string{"consul.hcl": fmt.Sprintf(consulConfig,
			Size, i, s.dir, port+i, raft+i, gossip+i, next)}); err != nil {
			return c, err
		}
		c.Members = append(c.Members, consulMember{s, fmt.Sprint("127.0.0.1:", raft+i)})
	}
	return c, nil
}

type consulMember struct {
	*server
	raftAddr string
}

func (m consulMember) client(ctx context.Context, timeout time.Duration) (*api.Client, error) {
	// Compression would only cost time on the loopback address.
	transport := &http.Transport{DisableCompression: true}
	context.AfterFunc(ctx, transport.CloseIdleConnections)
	return api.NewClient(&api.Config{Address: m.addr, Scheme: "http",
		HttpClient: &http.Client{Transport: transport, Timeout: timeout}})
}

func (m consulMember) Leads(ctx context.Context) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := m.client(ctx, time.Second)
	if err != nil {
		return false
	}
	leader, err := c.Status().Leader()
	return err == nil && leader == m.raftAddr
}

func (m consulMember) Connect(ctx context.Context) (Client, error) {
	c, err := m.client(ctx, 0)
	if err != nil {
		return nil, err
	}
	return consulClient{c.KV()}, nil
}

type consulClient struct{ kv *api.KV }

func (c consulClient) Put(ctx context.Context, key string, value []byte) error {
	_, err := c.kv.Put(&api.KVPair{Key: key, Value: value}, new(api.WriteOptions).WithContext(ctx))
	return err
}

func (c consulClient) Get(ctx context.Context, key string) ([]byte, error) {
	pair, _, err := c.kv.Get(key, (&api.QueryOptions{RequireConsistent: true}).WithContext(ctx))
	if pair == nil {
		return nil, err
	}
	return pair.Value, err
}

// Watch lets the member answer by itself, as the members of the other stores do.
func (c consulClient) Watch(ctx context.Context, key string, seen func([]byte)) error {
	q := (&api.QueryOptions{AllowStale: true}).WithContext(ctx)
	for {
		pair, meta, err := c.kv.Get(key, q)
		if err != nil {
			return err
		}
		if pair != nil && meta.LastIndex != q.WaitIndex {
			seen(pair.Value)
		}
		q.WaitIndex = meta.LastIndex
	}
}
