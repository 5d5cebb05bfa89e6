package replicator

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// batchBytes ends a batch. One of this size stays in the CPU's cache on its way, and is sent without a delay.
const batchBytes = 768 << 10

// fetchedRecords are records of a partition that are not in a batch yet.
type fetchedRecords struct {
	partition *partition
	records   []*kgo.Record
}

// addBacklog moves fetched records into a batch, until that is full.
func (c *copier) addBacklog(b *connectapi.Batch) {
	c.spans = c.spans[:0]
	hasRoom := func() bool { return !b.Full() && b.Size() < batchBytes }

	for len(c.backlog) > 0 && hasRoom() {
		p, records := c.backlog[0].partition, c.backlog[0].records
		for ; len(records) > 0 && hasRoom(); records = records[1:] {
			record := records[0]
			if !record.Attrs.IsControl() && !c.isFromTarget(p, record) {
				c.addRecord(b, p, record)
			}
			p.next = record.Offset + 1
			record.Recycle()
		}
		b.Position(p.source, p.offset())

		if c.backlog[0].records = records; len(records) == 0 {
			c.backlog[0], c.backlog = fetchedRecords{}, c.backlog[1:]
		}
	}
	c.syncs.expect(c.spans)
}

func (c *copier) addRecord(b *connectapi.Batch, p *partition, record *kgo.Record) {
	if last := len(c.spans) - 1; last >= 0 && c.spans[last].continuesWith(p, record.Offset) {
		c.spans[last].count++
	} else {
		c.spans = append(c.spans, span{p, record.Offset, 1})
	}

	if len(record.Headers) == 0 && !p.hasOrigin {
		b.AppendEncoded(p.route, record.Timestamp.UnixMilli(), record.Key, record.Value, connectapi.Headers{})
		return
	}

	row := b.Begin(p.route, record.Timestamp)
	row.Key.Encoded(record.Key)
	row.Value.Encoded(record.Value)
	for _, header := range record.Headers {
		row.EncodedHeader(header.Key, connectapi.NewValue(connectapi.OptionalBytesSchema, header.Value))
	}
	if p.hasOrigin {
		row.EncodedHeader(originHeader, connectapi.NewValue(connectapi.OptionalBytesSchema, c.origin))
	}
	_ = row.End() // any bytes fit the schemas
}

// isFromTarget reports whether a record would return to a cluster that it came from (I3).
func (c *copier) isFromTarget(p *partition, record *kgo.Record) bool {
	isOrigin := func(h kgo.RecordHeader) bool {
		return h.Key == originHeader && bytes.HasPrefix(h.Value, c.targetOrigin)
	}
	if !p.hasOrigin || !slices.ContainsFunc(record.Headers, isOrigin) {
		return false
	}

	if c.cfg.SyncGroups && !p.isTwoWay {
		p.isTwoWay = true
		c.warn(p, codeTwoWayGroups, connectapi.SeverityWarning, "has records of the target, in another order. A group that moves "+
			"there may skip some of them. Write to one cluster at a time, or use DefaultReplicationPolicy")
	}
	return true
}
