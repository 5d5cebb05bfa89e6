package source

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/outbox"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const (
	// Records have version 2 since loads in ranges, and version 3 since columns can wait for an approval.
	waitsStoreVersion = 3
	tableStoreVersion = waitsStoreVersion

	storedLoadsPerRecord = 500

	// storedColumnsPerRecord keeps a record well below Kafka's limit of 1 MB, unless it has a single table.
	storedColumnsPerRecord = 500

	// maxExtraRecords is how many more records than tables a chain may have before a new one begins.
	maxExtraRecords = 1000
)

// tableStore keeps the source tables of an engine in a compacted topic. docs/internals/formats/table-stream.md describes it.
//
// Its records form chains. The key of each has its own id and that of the one before it, and the offset has the id of the
// last one. So a task finds the tables exactly as they were at its offset. It deletes the records of all other chains.
type tableStore struct {
	host   Host
	outbox *outbox.Outbox
	state  *taskState

	route  *connectapi.Route
	length int // of the chain

	changed map[int64]*sourceTable // since the last record, by their serials; nil for one that is removed

	loads        map[string]load.Request // those in ranges, by topic
	changedLoads map[string]bool
}

// storedTables is the value of a record.
type storedTables struct {
	Version int            `json:"version"`
	Tables  []*sourceTable `json:"tables,omitempty"`
	Removed []int64        `json:"removed,omitempty"`

	Loads map[string]*load.Request `json:"loads,omitempty"` // by topic; null for a table that has no load any more
}

func newTableStore(c Config, state *taskState) *tableStore {
	return &tableStore{
		host:         c.Host,
		outbox:       c.Outbox,
		state:        state,
		changed:      map[int64]*sourceTable{},
		loads:        map[string]load.Request{},
		changedLoads: map[string]bool{},
		route: &connectapi.Route{
			Topic:       c.Settings.Prefix + streamformat.StateTopicSuffix,
			Key:         connectapi.BytesSchema,
			Value:       connectapi.OptionalBytesSchema,
			Raw:         true,
			TopicConfig: map[string]string{"partitions": "1", "cleanup.policy": "compact"},
		},
	}
}

func (s *tableStore) note(t *sourceTable)        { s.changed[t.Serial] = t }
func (s *tableStore) noteRemoved(t *sourceTable) { s.changed[t.Serial] = nil }

// noteLoad sets the loads in ranges that a table has. The request is nil if it has none.
func (s *tableStore) noteLoad(topic string, request *load.Request) {
	old, wasQueued := s.loads[topic]
	switch {
	case request == nil && wasQueued:
		delete(s.loads, topic)
	case request != nil && (!wasQueued || old.Reason != request.Reason || !slices.Equal(old.Targets, request.Targets)):
		s.loads[topic] = *request
	default:
		return
	}
	s.changedLoads[topic] = true
}

// write adds records for the tables and the loads that have changed, and moves the offset after them.
func (s *tableStore) write(all map[int64]*sourceTable) {
	if len(s.changed) == 0 && len(s.changedLoads) == 0 {
		return
	}
	if s.length > len(all)+maxExtraRecords {
		s.changed, s.length, s.state.Tables = maps.Clone(all), 0, ""
		for topic := range s.loads {
			s.changedLoads[topic] = true
		}
	}

	s.writeTables()
	for topics := range slices.Chunk(slices.Sorted(maps.Keys(s.changedLoads)), storedLoadsPerRecord) {
		next := storedTables{Loads: map[string]*load.Request{}}
		for _, topic := range topics {
			if request, isQueued := s.loads[topic]; isQueued {
				next.Loads[topic] = &request
			} else {
				next.Loads[topic] = nil
			}
		}
		s.add(next)
	}
	clear(s.changedLoads)
}

func (s *tableStore) writeTables() {
	if len(s.changed) == 0 {
		return
	}

	var next storedTables
	columns := 0
	for _, serial := range slices.Sorted(maps.Keys(s.changed)) {
		t := s.changed[serial]
		if t == nil {
			next.Removed = append(next.Removed, serial)
			continue
		}

		if columns += len(t.Columns) + 1; columns > storedColumnsPerRecord && len(next.Tables) > 0 {
			s.add(next)
			next, columns = storedTables{}, len(t.Columns)
		}
		next.Tables = append(next.Tables, t)
	}
	s.add(next)
	clear(s.changed)
}

func (s *tableStore) add(stored storedTables) {
	stored.Version = tableStoreVersion
	value, _ := json.Marshal(stored) // strings, numbers and schemas always can be

	last, id := &s.state.Tables, rand.Text()[:16]
	s.outbox.Add(s.route, []byte(id+"<"+*last), value)
	*last = id
	s.length++
}

var errTablesLost = errors.New("lacks records")

// read returns the tables at the offset.
func (s *tableStore) read(ctx context.Context) (map[int64]*sourceTable, error) {
	tables, last := map[int64]*sourceTable{}, s.state.Tables
	if last == "" {
		return tables, nil
	}

	previous := map[string]string{}
	err := s.visit(ctx, func(id, previousID string, value connectapi.Value) error {
		if previous[id] = previousID; value.IsNull() {
			delete(previous, id)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	chain := map[string]bool{}
	for id := last; id != ""; {
		previousID, exists := previous[id]
		if !exists {
			return nil, fmt.Errorf("topic %s %w", s.route.Topic, errTablesLost)
		}
		delete(previous, id)
		chain[id], id = true, previousID
	}
	s.length = len(chain)

	err = s.visit(ctx, func(id, _ string, value connectapi.Value) error {
		if !chain[id] {
			return nil
		}
		delete(chain, id) // a producer may have written it twice
		return applyStored(tables, s.loads, value.Encoded())
	})
	if err != nil {
		return nil, err
	}

	for id, previousID := range previous {
		s.outbox.Add(s.route, []byte(id+"<"+previousID), nil)
	}
	return tables, nil
}

func applyStored(tables map[int64]*sourceTable, loads map[string]load.Request, value []byte) error {
	var stored storedTables
	if err := json.Unmarshal(value, &stored); err != nil {
		return err
	}
	if stored.Version > tableStoreVersion {
		return errors.New("a newer version of Penstock has written it; upgrade this one")
	}

	for _, t := range stored.Tables {
		if t == nil {
			return errors.New("a table is null")
		}
		tables[t.Serial], t.isOfOldFormat = t, stored.Version < waitsStoreVersion
	}
	for _, serial := range stored.Removed {
		delete(tables, serial)
	}
	for topic, request := range stored.Loads {
		if delete(loads, topic); request != nil {
			loads[topic] = *request
		}
	}
	return nil
}

func (s *tableStore) visit(ctx context.Context, each func(id, previousID string, value connectapi.Value) error) error {
	for record, err := range s.host.ReadTopic(ctx, s.route.Topic, false) {
		if err == nil {
			id, previousID, _ := strings.Cut(string(record.Key.Encoded()), "<")
			err = each(id, previousID, record.Value)
		}
		if err != nil {
			return fmt.Errorf("reading the replicated tables from topic %s: %w", s.route.Topic, err)
		}
	}
	return ctx.Err()
}
