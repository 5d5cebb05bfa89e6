package history

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// ErrLost means that the topic does not have the definitions for an offset.
var ErrLost = errors.New("is empty or missing, or lacks records")

// Topic keeps the definitions of tables in a topic.
//
// The records form chains: the key of each has its own id and that of the record before it, and the offset has the id
// of the last one. So it is certain which records belong to an offset, also after a crash, a failover or a reset of the
// log, where positions say nothing. A chain begins with all definitions.
type Topic struct {
	prefix string
	route  *connectapi.Route
	out    *cdc.Writer
	offset *offsets.Offset
	Length int // of the current chain

	ignoresGTIDs bool
}

const (
	// MaxChainLength is the number of records after which a new chain begins. A task parses only one chain at its start.
	MaxChainLength = 10_000

	// columnsPerRecord keeps the records at the beginning of a chain well below Kafka's limit of 1 MB.
	columnsPerRecord = 400

	// ancestriesPerRecord does the same for ancestries.
	ancestriesPerRecord = 10

	// ancestryRetention is how long a name without a table keeps its ancestry at least.
	ancestryRetention = 30 * 24 * time.Hour

	// maxStatementBytes limits statements, which are only there for people to read.
	maxStatementBytes = 100_000
)

// New returns the history of a task. Each record that is added moves o.
func New(s *config.Settings, out *cdc.Writer, o *offsets.Offset) *Topic {
	route := &connectapi.Route{
		Topic: s.HistoryTopic,
		Key:   connectapi.BytesSchema,
		Value: connectapi.BytesSchema,
		Raw:   true,
		TopicConfig: map[string]string{
			"partitions":      "1",
			"cleanup.policy":  "delete",
			"retention.ms":    "-1",
			"retention.bytes": "-1",
		},
	}
	return &Topic{
		prefix:       s.Prefix,
		route:        route,
		out:          out,
		offset:       o,
		ignoresGTIDs: s.IgnoresGTIDs,
	}
}

// Add appends a record to the chain. Unless the record has a position, it gets that of the offset.
func (h *Topic) Add(record *schema.Record) {
	record.Server, record.Time = h.prefix, time.Now()
	record.DDL = record.DDL[:min(len(record.DDL), maxStatementBytes)]
	if record.Position == nil {
		record.Position = h.offset.LogFields()
	}

	// These fields are for the historyIndex.
	if o := h.offset; o.Fingerprint.Start != 0 && record.Position["file"] == o.Position.File {
		record.Position["penstock_from"] = int64(o.Position.Pos)
		record.Position["penstock_event"] = int64(o.Fingerprint.Start)
		record.Position["penstock_crc"] = int64(o.Fingerprint.Checksum)
	}

	id := rand.Text()[:16]
	h.out.Add(h.route, []byte(id+"<"+h.offset.History), record.Marshal())
	h.offset.History = id
	h.Length++
}

// BeginChain writes a whole catalog.
func (h *Topic) BeginChain(ctx context.Context, catalog *schema.Catalog) error {
	h.offset.History = ""

	record, columns := &schema.Record{Databases: catalog.Databases()}, 0
	for _, table := range catalog.Tables() {
		if columns += len(table.Columns); columns > columnsPerRecord {
			h.Add(record)
			if err := h.out.FlushIfFull(ctx); err != nil {
				return err
			}
			record, columns = &schema.Record{}, len(table.Columns)
		}
		record.Changes = append(record.Changes, schema.Change{Type: schema.Create, ID: table.ID, Table: table})
	}

	h.Add(record)

	catalog.ExpireAncestries(time.Now().Add(-ancestryRetention))
	for ancestries := range slices.Chunk(catalog.Ancestries(), ancestriesPerRecord) {
		h.Add(&schema.Record{Ancestries: ancestries})
		if err := h.out.FlushIfFull(ctx); err != nil {
			return err
		}
	}

	h.Length = 0
	return nil
}

// Load returns the catalog of the chain that ends with a record. Without a lastID, it returns that of Debezium's
// records up to the offset.
func (h *Topic) Load(
	ctx context.Context, host connectapi.SourceContext, conn *server.Conn, lastID string,
) (*schema.Catalog, error) {
	chain, err := h.findChain(ctx, host, lastID)
	if err != nil {
		return nil, err
	}

	if chain == nil { // isAfterOffset needs the order of the files
		if _, err := conn.LogFiles(); err != nil {
			return nil, err
		}
	}

	catalog := schema.NewCatalog(conn.Dialect)
	h.Length = 0
	err = h.Visit(ctx, host, func(id, _ string, value []byte) error {
		if chain != nil && !chain[id] {
			return nil
		}
		delete(chain, id) // a producer may have written it twice

		record, err := conn.Dialect.ParseRecord(value)
		if err != nil || record.Server != h.prefix {
			return err
		}
		if chain == nil && (belongsToChain(value) || h.isAfterOffset(record, value, conn)) {
			return nil
		}

		h.Length++
		return catalog.Replay(record)
	})

	if err == nil && h.Length == 0 {
		err = ErrLost
	}
	return catalog, err
}

// findChain returns the ids of the records up to lastID, or nil if that is empty.
func (h *Topic) findChain(ctx context.Context, host connectapi.SourceContext, lastID string) (map[string]bool, error) {
	if lastID == "" {
		return nil, nil
	}

	previous := map[string]string{}
	err := h.Visit(ctx, host, func(id, previousID string, _ []byte) error {
		previous[id] = previousID
		return nil
	})
	if err != nil {
		return nil, err
	}

	chain := map[string]bool{}
	for id := lastID; id != ""; id = previous[id] {
		if _, exists := previous[id]; !exists || chain[id] {
			return nil, ErrLost
		}
		chain[id] = true
	}
	return chain, nil
}

// Visit calls each with all records of the topic, and with their places in a chain.
func (h *Topic) Visit(
	ctx context.Context, host connectapi.SourceContext, each func(id, previousID string, value []byte) error,
) error {
	for record, err := range host.ReadTopic(ctx, h.route.Topic, false) {
		if err != nil {
			return fmt.Errorf("reading the schema history from topic %s: %w", h.route.Topic, err)
		}
		if record.Value.IsNull() {
			continue
		}

		id, previousID, _ := strings.Cut(string(record.Key.Encoded()), "<")
		if err := each(id, previousID, record.Value.Encoded()); err != nil {
			return fmt.Errorf("reading the schema history at offset %d of topic %s: %w", record.Offset, h.route.Topic, err)
		}
	}
	return nil
}

// isAfterOffset reports whether the statement of a record is read again when the log is followed from the offset.
func (h *Topic) isAfterOffset(record *schema.Record, value []byte, conn *server.Conn) bool {
	position := relational.OffsetFields(record.Position)
	gtids, err := conn.ParseGTIDs(position.Text("gtids"))
	hasGTIDs := err == nil && !gtids.IsEmpty() && h.offset.GTIDs != nil && !h.ignoresGTIDs
	isFromFirstConnector := bytes.Contains(value, []byte(`"penstockType"`))

	switch {
	case hasGTIDs && !h.offset.GTIDs.Equal(gtids):
		return !h.offset.GTIDs.Contain(gtids)
	case hasGTIDs && !isFromFirstConnector:
		// The GTIDs of a statement from the log lack its own. Those of a snapshot are complete.
		return record.DDL != "" && position.Text("snapshot") == "" && position.Number("server_id") != 0
	case position.Number("event") > 0 && position.Text("snapshot") == "":
		// Debezium has noted the start of the statement's transaction.
		return !conn.Order.IsBefore(offsets.PositionOf(position), h.offset.Position)
	}
	return conn.Order.IsBefore(h.offset.Position, offsets.PositionOf(position))
}
