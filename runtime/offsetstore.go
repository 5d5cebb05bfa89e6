package runtime

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/source"
)

const offsetTopicKey = "offsets.storage.topic"

// OffsetTopic is an open topic of source offsets.
type OffsetTopic interface {
	source.OffsetStore

	// Latest returns the last committed write to each partition of a connector.
	Latest(ctx context.Context, connector string) ([]WrittenPosition, error)

	// HasRoom reports whether a user who is no super user may store offsets.
	HasRoom(ctx context.Context, connector string, positions []connectapi.Position) (bool, error)

	Close()
}

// OwnOffsetTopic describes the offset topic of one connector.
type OwnOffsetTopic struct {
	Cluster   *kafka.Clients
	Topic     string
	Connector string
	Charge    func(bytes int) // is called when what is kept of it in memory grows or shrinks
}

// WrittenPosition is an offset, or its deletion, with the time at which it was written.
type WrittenPosition struct {
	Partition connectapi.Partition
	Offset    connectapi.Offset
	At        time.Time
}

// NewestPositions returns the newest offset of each partition, unless that was deleted. It reorders its argument.
func NewestPositions(written []WrittenPosition) []connectapi.Position {
	slices.SortStableFunc(written, func(a, b WrittenPosition) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), b.At.Compare(a.At))
	})

	var positions []connectapi.Position
	for _, w := range slices.CompactFunc(written, func(a, b WrittenPosition) bool { return a.Partition == b.Partition }) {
		if w.Offset != "" {
			positions = append(positions, connectapi.Position{Partition: w.Partition, Offset: w.Offset})
		}
	}
	return positions
}

// offsetStore holds the offsets of one source connector. It implements source.OffsetStore.
//
// Offsets are in the workers' shared topic, unless the connector names another one, or produces to another cluster.
// Then it has its own topic, in the cluster that it produces to (KIP-618). Of two offsets in these topics, the
// newer one counts, so that a connector keeps its place when it gets a topic of its own. If both topics are in
// one cluster, the shared one gets a copy of all offsets, so that the way back is open too.
type offsetStore struct {
	shared   OffsetTopic
	own      OffsetTopic // nil: none
	isRemote bool        // the connector's own topic is in another cluster

	clients   *kafka.Clients
	overrides map[string]string // of the connector's producers
}

// openOffsetStore opens the offsets of a connector. account may be nil.
func (e *environment) openOffsetStore(
	ctx context.Context, connector string, cfg map[string]string, account *budget.Account,
) (_ *offsetStore, err error) {
	s := &offsetStore{shared: e.offsets, clients: e.clientsFor(cfg).ChargedTo(account), overrides: kafka.Overrides(cfg, "producer")}
	cluster := s.clients.OfProducers(s.overrides)
	s.isRemote = !slices.Equal(cluster.Bootstrap(), e.clients.Bootstrap())

	topic := cmp.Or(strings.TrimSpace(cfg[offsetTopicKey]), e.cfg.OffsetTopic)
	if topic == e.cfg.OffsetTopic && !s.isRemote {
		return s, nil
	}

	s.own, err = e.cfg.OpenOffsetTopic(ctx, OwnOffsetTopic{
		Cluster:   cluster,
		Topic:     topic,
		Connector: connector,
		Charge:    func(bytes int) { account.Add(budget.Tasks, bytes) },
	})
	if err != nil {
		return nil, fmt.Errorf("opening the connector's offset topic (%s): %w", offsetTopicKey, err)
	}
	return s, nil
}

func (s *offsetStore) close() {
	if s.own != nil {
		s.own.Close()
	}
}

func (s *offsetStore) Committed(ctx context.Context, connector string) ([]connectapi.Position, error) {
	if s.own == nil {
		return s.shared.Committed(ctx, connector)
	}

	own, ownErr := s.own.Latest(ctx, connector)
	shared, sharedErr := s.shared.Latest(ctx, connector)
	return NewestPositions(append(own, shared...)), cmp.Or(ownErr, sharedErr)
}

func (s *offsetStore) Records(connector string, positions []connectapi.Position) ([]*kgo.Record, error) {
	if s.own == nil {
		return s.shared.Records(connector, positions)
	}

	own, err := s.own.Records(connector, positions)
	if err != nil || s.isRemote {
		return own, err
	}
	copies, err := s.shared.Records(connector, positions)
	return append(own, copies...), err
}

// overwrite stores offsets while no task runs.
func (s *offsetStore) overwrite(ctx context.Context, connector, transactionalID string, positions []connectapi.Position) error {
	if len(positions) == 0 {
		return nil
	}

	write := func(to source.OffsetStore, cluster *kafka.Clients) error {
		records, err := to.Records(connector, positions)
		if err != nil {
			return err
		}
		return cluster.WriteTransaction(ctx, transactionalID, records)
	}

	if s.isRemote { // otherwise an old offset in the shared topic would take the place of a deleted one
		if err := write(s.shared, s.clients); err != nil {
			return err
		}
	}
	return write(s, s.clients.OfProducers(s.overrides))
}
