package worker

import (
	"bytes"
	"context"
	"net"
	"os"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/offsets"
)

// watchedConn shows each request that a Kafka client writes to a function.
type watchedConn struct {
	net.Conn
	see func(key kmsg.Key, clientID string, body []byte)
}

func (c watchedConn) Write(request []byte) (int, error) {
	header := kbin.Reader{Src: request[4:]}
	key, _, _, clientID := header.Int16(), header.Int16(), header.Int32(), header.String()
	c.see(kmsg.Key(key), clientID, header.Src)
	return c.Conn.Write(request)
}

// setOffsets changes offsets of a connector, which is stopped meanwhile.
func (w *securedWorker) setOffsets(ctx context.Context, name string, to ...connectapi.Position) error {
	return w.retry(func() error {
		_, err := w.EditOffsets(ctx, name, offsets.Request{Positions: to}, api.OffsetsOptions{Stop: true})
		return err
	})
}

func TestGroupsAndTransactionalIDsOfAConnectorAreUsedForItsOwner(t *testing.T) {
	w := startSecuredWorker(t)
	var seen sync.Map
	see := func(key kmsg.Key, clientID string, body []byte) {
		isRemembered := key == kmsg.JoinGroup || key == kmsg.OffsetCommit || key == kmsg.InitProducerID
		isFencing := bytes.Contains(body, []byte("-owned-source-0")) && clientID == "fencer"
		if !isRemembered || isFencing || !bytes.Contains(body, []byte("-owned-")) {
			return
		}

		seen.Store(key, true)
		if access.OwnerOfClientID(clientID) != "shop" {
			t.Errorf("client %s sends %s: %q", clientID, key.Name(), body)
		}
	}
	w.dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return watchedConn{conn, see}, err
	}
	w.stop()
	w.start(w.path("data"), nil)
	w.check(os.WriteFile(w.path("owned-source"), []byte("one\n"), 0o600))

	// The source has only one task, so no other transactional id may be made by fencing it.
	w.check(w.put(w.shop, "owned-source", "file-source", "topic", "shop.a", "tasks.max", "3"))
	w.check(w.put(w.shop, "owned-sink", "file-sink", "topics", "shop.a"))
	w.awaitFile("owned-sink", "one\n")
	w.check(w.setOffsets(w.shop, "owned-source", fileOffset("other")))
	w.check(w.setOffsets(w.shop, "owned-sink", connectapi.Position{
		Partition: connectapi.NewPartition("kafka_topic", "shop.a", "kafka_partition", 0),
		Offset:    connectapi.NewOffset("kafka_offset", 0),
	}))

	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.OffsetCommit, kmsg.InitProducerID} {
		if _, isSeen := seen.Load(key); !isSeen {
			t.Errorf("no client has sent %s", key.Name())
		}
	}
}

func fileOffset(name string) connectapi.Position {
	return connectapi.Position{
		Partition: connectapi.NewPartition("filename", name),
		Offset:    connectapi.NewOffset("position", 1),
	}
}
