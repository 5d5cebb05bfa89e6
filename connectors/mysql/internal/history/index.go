package history

import (
	"bytes"
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/offsets"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// historyIndex finds what a history has for an offset that names none of its records.
type historyIndex struct {
	Anchors    []offsets.Anchor // in the order of the topic
	firstOwn   binlog.Position  // of the first record that belongs to a chain
	hasForeign bool             // there are records of Debezium, or of the first version of this connector
}

// IsTakeover reports whether an offset is the one at which Debezium has left the history. A takeover is repeated if the
// task is killed after its first records.
func (x *historyIndex) IsTakeover(o *offsets.Offset) bool {
	isRepeated := x.hasForeign && x.firstOwn == o.Position
	return o.Partial.IsFromDebezium && (x.firstOwn.File == "" || isRepeated)
}

// belongsToChain reports whether a record was written by history.add.
func belongsToChain(value []byte) bool {
	return bytes.Contains(value, []byte(`"penstockVersion"`))
}

// ReadIndex reads the whole topic, and returns its index.
func (h *Topic) ReadIndex(
	ctx context.Context, host connectapi.SourceContext, dialect schema.Dialect,
) (x historyIndex, err error) {
	err = h.Visit(ctx, host, func(id, previousID string, value []byte) error {
		if !belongsToChain(value) {
			x.hasForeign = true
			return nil
		}

		record, err := dialect.ParseRecord(value)
		if err == nil && record.Server == h.prefix {
			x.add(id, previousID, record)
		}
		return err
	})
	return x, err
}

// add adds the anchors before and after a record.
func (x *historyIndex) add(id, previousID string, record *schema.Record) {
	fields := relational.OffsetFields(record.Position)
	if x.firstOwn.File == "" {
		x.firstOwn = offsets.PositionOf(fields)
	}

	fingerprint := binlog.Fingerprint{
		Start:    uint64(fields.Number("penstock_event")),
		Checksum: uint32(fields.Number("penstock_crc")),
	}
	if fingerprint.Start == 0 {
		return
	}
	after := offsets.Anchor{ID: id, Position: offsets.PositionOf(fields), Fingerprint: fingerprint}
	before := offsets.Anchor{ID: previousID, Position: offsets.PositionOf(fields), Fingerprint: fingerprint}
	before.Position.Pos = uint64(fields.Number("penstock_from"))

	// There is no anchor between the records of one transaction, or between those with which a chain begins.
	if n := len(x.Anchors) - 1; n >= 0 && x.Anchors[n].ID == previousID && x.Anchors[n].Fingerprint == fingerprint {
		isSameTransaction := before.Position.IsBefore(x.Anchors[n].Position)
		hasOnlyAncestries := len(record.Changes) == 0 && len(record.Ancestries) > 0
		hasNewTables := len(record.Changes) > 0 && record.Changes[0].Type == schema.Create
		isBeginning := record.DDL == "" && (hasNewTables || hasOnlyAncestries)
		if isSameTransaction || isBeginning {
			x.Anchors[n].ID = id
			return
		}
	}

	if previousID != "" {
		x.Anchors = append(x.Anchors, before)
	}
	x.Anchors = append(x.Anchors, after)
}
