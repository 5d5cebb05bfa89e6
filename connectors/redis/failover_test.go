package redis

import (
	"io"
	"net"
	"sync/atomic"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run hand-written connectors with real servers.

// startFailover returns the address of a primary. After failOver, that server is read-only and keeps its connections, and new
// ones go to the other server, as with a name in DNS.
func startFailover(t *testing.T) (address string, next *server, failOver func()) {
	first, next := startServer(t, "redis"), startServer(t, "redis")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })

	var primary atomic.Pointer[server]
	primary.Store(first)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(client, primary.Load().Addr())
		}
	}()

	return listener.Addr().String(), next, func() {
		primary.Store(next)
		must(t, first.client.Do(t.Context(), "REPLICAOF", "127.0.0.1", testenv.FreePort()).Err())
	}
}

func forward(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()
	_, _ = io.Copy(client, server)
}

func TestAPipelineLeavesADemotedPrimary(t *testing.T) {
	tier.In(t, tier.Full)
	address, next, failOver := startFailover(t)
	client, err := Connection{URI: connectapi.Password("redis://" + address), Timeout: 60}.newClient()
	must(t, err)
	defer client.Close()
	write := func() error {
		return (&target{client: client}).transact(t.Context(), fence{key: "state"}, func(pipe goredis.Pipeliner) error {
			return pipe.Set(t.Context(), "row", "written", 0).Err()
		})
	}
	must(t, write())

	failOver()
	if err := write(); connectapi.KindOf(err) != connectapi.Transient {
		t.Fatalf("the demoted primary gives %v", err)
	}
	must(t, write())

	must(t, next.client.Get(t.Context(), "row").Err())
}

func TestAtomicBatchesLeaveADemotedPrimary(t *testing.T) {
	tier.In(t, tier.Full)
	address, next, failOver := startFailover(t)
	k := sinktest.Start(t, "connectors/cmd/penstock-connector-redis", "redis-sink", "t", map[string]string{"redis.uri": "redis://" + address, "redis.multiexec": "true"})
	record := sinktest.Record{Key: sinktest.JSON(`{"id":1}`), Value: sinktest.JSON(`{"id":1}`)}
	k.Write(record)

	failOver()
	k.Write(record)

	if keys := next.client.Keys(t.Context(), "t*").Val(); len(keys) != 1 {
		t.Errorf("the new primary has the keys %q", keys)
	}
}
