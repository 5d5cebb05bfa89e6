package cdc

import connectapi "github.com/penstockio/penstock/connect-api"

// debeziumVersion is the release of Debezium whose events the connectors write.
const debeziumVersion = "3.6.1.Final"

// SourceHead encodes the first fields of an event's source block. They are the same for all databases.
type SourceHead struct {
	connector string
	constants []byte // the first three fields
}

// NewSourceHead returns the head for a kind of database, such as mysql, and a topic.prefix.
func NewSourceHead(connector, prefix string) *SourceHead {
	h := &SourceHead{connector: connector}
	for _, text := range []string{debeziumVersion, connector, prefix} {
		h.constants = connectapi.AppendString(h.constants, text)
	}
	return h
}

// Schema begins the schema of the source block. The connector adds its own fields.
func (h *SourceHead) Schema() *connectapi.Builder {
	snapshot := connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Enum").Version(1).
		Parameter("allowed", "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental").
		Optional().Default("false").MustBuild()

	return connectapi.NewStruct("io.debezium.connector."+h.connector+".Source").Version(1).
		Field("version", connectapi.StringSchema).
		Field("connector", connectapi.StringSchema).
		Field("name", connectapi.StringSchema).
		Field("ts_ms", connectapi.Int64Schema).
		Field("snapshot", snapshot).
		Field("db", connectapi.StringSchema).
		Field("sequence", connectapi.OptionalStringSchema).
		Field("ts_us", connectapi.OptionalInt64Schema).
		Field("ts_ns", connectapi.OptionalInt64Schema)
}

// Append appends the fields. An empty snapshot or sequence is null.
func (h *SourceHead) Append(dst []byte, micros int64, snapshot, database string, sequence []byte) []byte {
	dst = append(dst, h.constants...)
	dst = connectapi.AppendInt(dst, micros/1000)
	dst = appendOptionalString(dst, snapshot)
	dst = connectapi.AppendString(dst, database)
	if len(sequence) == 0 {
		dst = connectapi.AppendNull(dst)
	} else {
		dst = connectapi.AppendBytes(connectapi.AppendNotNull(dst), sequence)
	}
	dst = connectapi.AppendInt(connectapi.AppendNotNull(dst), micros)
	return connectapi.AppendInt(connectapi.AppendNotNull(dst), micros*1000)
}

func appendOptionalString(dst []byte, text string) []byte {
	if text == "" {
		return connectapi.AppendNull(dst)
	}
	return connectapi.AppendString(connectapi.AppendNotNull(dst), text)
}
