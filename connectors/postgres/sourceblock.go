package postgres

import (
	"strconv"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
)

// connectorName is what events call the connector.
const connectorName = "postgresql"

// origin is where an event comes from. Zero values are sent as null where the schema allows it.
type origin struct {
	table      sourcedb.TableID
	micros     int64  // when its transaction has committed
	snapshot   string // such as first, true or incremental; empty in the stream
	lastCommit pgoutput.LSN
	lsn        pgoutput.LSN
	xid        uint32
	xmin       int64

	// These name the server that the transaction was replicated from.
	name      string
	remoteLSN pgoutput.LSN
}

// sourceFormat encodes the field source of events. It is not safe for concurrent use.
type sourceFormat struct {
	schema   *connectapi.Schema
	head     *cdc.SourceHead
	database string
	sequence []byte
}

func newSourceFormat(s *config.Settings) *sourceFormat {
	f := &sourceFormat{head: cdc.NewSourceHead(connectorName, s.Prefix), database: s.Target.Database}
	f.schema = f.head.Schema().
		Field("schema", connectapi.StringSchema).
		Field("table", connectapi.StringSchema).
		Field("txId", connectapi.OptionalInt64Schema).
		Field("lsn", connectapi.OptionalInt64Schema).
		Field("xmin", connectapi.OptionalInt64Schema).
		Field("origin", connectapi.OptionalStringSchema).
		Field("origin_lsn", connectapi.OptionalInt64Schema).
		MustBuild()
	return f
}

// SnapshotSource implements [cdc.Snapshots].
func (t *task) SnapshotSource(table sourcedb.TableID, mark string) []byte {
	o := &t.offset
	return t.source.append(nil, &origin{
		table:      table,
		micros:     time.Now().UnixMicro(),
		snapshot:   mark,
		lastCommit: o.LastCommit,
		lsn:        o.Position,
	})
}

func (f *sourceFormat) append(dst []byte, o *origin) []byte {
	f.sequence = appendQuotedLSN(append(f.sequence[:0], '['), o.lastCommit)
	f.sequence = append(appendQuotedLSN(append(f.sequence, ','), o.lsn), ']')

	lsn := o.lsn
	if o.snapshot == "incremental" {
		lsn = 0
	}

	dst = f.head.Append(dst, o.micros, o.snapshot, f.database, f.sequence)
	dst = connectapi.AppendString(dst, o.table.Namespace)
	dst = connectapi.AppendString(dst, o.table.Name)
	dst = appendOptionalNumber(dst, int64(o.xid))
	dst = appendOptionalNumber(dst, int64(lsn))
	dst = appendOptionalNumber(dst, o.xmin)
	dst = relational.AppendOptionalString(dst, o.name)
	return appendOptionalNumber(dst, int64(o.remoteLSN))
}

// appendQuotedLSN appends a position as a string of JSON, or null.
func appendQuotedLSN(dst []byte, lsn pgoutput.LSN) []byte {
	if lsn == 0 {
		return append(dst, "null"...)
	}
	return append(strconv.AppendInt(append(dst, '"'), int64(lsn), 10), '"')
}

func appendOptionalNumber(dst []byte, n int64) []byte {
	if n == 0 {
		return connectapi.AppendNull(dst)
	}
	return connectapi.AppendInt(connectapi.AppendNotNull(dst), n)
}
