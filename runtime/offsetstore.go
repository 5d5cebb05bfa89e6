package runtime

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/source"
)

const offsetTopicKey = "offsets.storage.topic"

// OffsetTopic is an open topic of source offsets.
type OffsetTopic interface {
	source.OffsetStore
	Close()
}

// offsetStore holds the offsets of one source connector. It implements source.OffsetStore.
//
// Offsets are in the workers' shared topic, unless the connector names another one, or produces to another cluster.
// Then it has its own topic, in the cluster that it produces to (KIP-618). For partitions that are not in there, the
// shared topic still counts, so that a connector keeps its place when it gets a topic of its own. If both topics are in
// one cluster, the shared one gets a copy of all offsets, so that the way back is open too.
type offsetStore struct {
	shared   source.OffsetStore
	own      OffsetTopic // nil: none
	isRemote bool        // the connector's own topic is in another cluster

	clients   *kafka.Clients
	overrides map[string]string // of the connector's producers
}

func (r *Runtime) openOffsetStore(ctx context.Context, cfg map[string]string) (_ *offsetStore, err error) {
	s := &offsetStore{shared: r.offsets, clients: r.clients, overrides: kafka.Overrides(cfg, "producer")}
	cluster := r.clients.OfProducers(s.overrides)
	s.isRemote = !slices.Equal(cluster.Bootstrap(), r.clients.Bootstrap())

	topic := cmp.Or(strings.TrimSpace(cfg[offsetTopicKey]), r.cfg.OffsetTopic)
	if topic == r.cfg.OffsetTopic && !s.isRemote {
		return s, nil
	}
	if s.own, err = r.cfg.OpenOffsetTopic(ctx, cluster, topic); err != nil {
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
	shared, err := s.shared.Committed(ctx, connector)
	if err != nil || s.own == nil {
		return shared, err
	}
	own, err := s.own.Committed(ctx, connector)
	if err != nil {
		return nil, err
	}

	all := slices.Concat(own, shared) // of two offsets of a partition, the first one stays
	slices.SortStableFunc(all, func(a, b connectapi.Position) int { return cmp.Compare(a.Partition, b.Partition) })
	return slices.CompactFunc(all, func(a, b connectapi.Position) bool { return a.Partition == b.Partition }), nil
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
