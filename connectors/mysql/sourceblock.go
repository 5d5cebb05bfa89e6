package mysql

import (
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// origin is where an event comes from. Zero values are sent as null where the schema allows it.
type origin struct {
	table    schema.TableID
	micros   int64  // when the change was made
	snapshot string // such as first, true or incremental
	serverID uint32
	gtid     string
	position binlog.Position
	thread   uint32
	query    string
}

// snapshotOrigin returns the origin of what is read from the server now.
func snapshotOrigin(table schema.TableID, position binlog.Position, mark string) origin {
	return origin{table: table, micros: time.Now().Unix() * 1e6, snapshot: mark, position: position}
}

// SnapshotSource implements [cdc.Snapshots].
func (t *task) SnapshotSource(table sourcedb.TableID, mark string) []byte {
	return t.source.encode(snapshotOrigin(schema.FromCDC(table), t.offset.Position, mark))
}

// sourceFormat encodes the field source of events, and the events of the schema change topic.
type sourceFormat struct {
	schema        *connectapi.Schema
	head          *cdc.SourceHead
	schemaChanges *connectapi.Route
}

func newSourceFormat(connector, prefix string) *sourceFormat {
	namespace := "io.debezium.connector." + connector
	f := &sourceFormat{head: cdc.NewSourceHead(connector, prefix)}

	f.schema = f.head.Schema().
		Field("table", connectapi.OptionalStringSchema).
		Field("server_id", connectapi.Int64Schema).
		Field("gtid", connectapi.OptionalStringSchema).
		Field("file", connectapi.StringSchema).
		Field("pos", connectapi.Int64Schema).
		Field("row", connectapi.Int32Schema).
		Field("thread", connectapi.OptionalInt64Schema).
		Field("query", connectapi.OptionalStringSchema).
		MustBuild()

	f.schemaChanges = &connectapi.Route{
		Topic: prefix,
		Key: connectapi.NewStruct(namespace+".SchemaChangeKey").Version(1).
			Field("databaseName", connectapi.StringSchema).
			MustBuild(),
		Value: connectapi.NewStruct(namespace+".SchemaChangeValue").Version(1).
			Field("source", f.schema).
			Field("ts_ms", connectapi.Int64Schema).
			Field("databaseName", connectapi.OptionalStringSchema).
			Field("schemaName", connectapi.OptionalStringSchema).
			Field("ddl", connectapi.OptionalStringSchema).
			Field("tableChanges", schema.TableChangesSchema).
			MustBuild(),
	}
	return f
}

// encode returns the source of an event that is not one of several rows.
func (f *sourceFormat) encode(o origin) []byte {
	return f.appendFromRow(f.appendBeforeRow(nil, &o), &o, 0)
}

// appendBeforeRow appends the fields before row. They are the same for all rows of an event in the log.
func (f *sourceFormat) appendBeforeRow(dst []byte, o *origin) []byte {
	dst = f.head.Append(dst, o.micros, o.snapshot, o.table.Database, nil)
	dst = relational.AppendOptionalString(dst, o.table.Name)
	dst = connectapi.AppendInt(dst, int64(o.serverID))
	dst = relational.AppendOptionalString(dst, o.gtid)
	dst = connectapi.AppendString(dst, o.position.File)
	return connectapi.AppendInt(dst, int64(o.position.Pos))
}

// appendFromRow appends the other fields.
func (f *sourceFormat) appendFromRow(dst []byte, o *origin, row int) []byte {
	dst = connectapi.AppendInt(dst, int64(row))
	if o.thread == 0 {
		dst = connectapi.AppendNull(dst)
	} else {
		dst = connectapi.AppendInt(connectapi.AppendNotNull(dst), int64(o.thread))
	}
	return relational.AppendOptionalString(dst, o.query)
}
