package values

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// DecodeTableMap decodes the body of a table map event, without header and checksum. The result shares no memory with
// body. Its optional metadata is as the server wrote it. Leave the collations to package schema: CollationMap
// miscounts after compressed columns and vectors.
//
// go-mysql loses its place in the metadata after a type that it does not know. It is therefore given a copy in which
// similar types stand in for those.
func DecodeTableMap(body []byte, isMariaDB bool) (_ *replication.TableMapEvent, err error) {
	defer recoverMalformed(&err, "decoding a table map")

	simplified, logTypes, err := simplifyTableMap(body)
	if err != nil {
		return nil, fmt.Errorf("decoding a table map: %w", err)
	}

	m, err := parseTableMap(simplified, isMariaDB)
	if err != nil {
		return nil, fmt.Errorf("decoding a table map: %w", err)
	}
	copy(m.ColumnType, logTypes)

	// These panic if the optional metadata is too short. That must happen here and not in the caller.
	m.UnsignedMap()
	m.CollationMap()
	m.EnumSetCollationMap()
	m.EnumStrValueMap()
	m.SetStrValueMap()
	m.GeometryTypeMap()
	m.VisibilityMap()
	return m, nil
}

// recoverMalformed turns a panic into an error. It is deferred around calls of go-mysql, which trusts its input.
func recoverMalformed(err *error, doing string) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%s: %w: %v", doing, errMalformed, cause)
	}
}

// simplifyTableMap returns a body that go-mysql can read, and the original types.
func simplifyTableMap(body []byte) (simplified, logTypes []byte, err error) {
	in := cursor{rest: body}
	in.take(8)                // table id and flags
	in.take(in.number(1) + 1) // database
	in.take(in.number(1) + 1) // table
	count := in.packedNumber()
	simplified = slices.Clone(body[:len(body)-len(in.rest)])

	logTypes = in.take(count)
	metadata := cursor{rest: in.packedBytes()}
	var kept []byte
	for _, logType := range logTypes {
		switch logType {
		case typeBlobCompressed:
			logType = mysql.MYSQL_TYPE_BLOB
		case typeVarcharCompressed:
			logType = mysql.MYSQL_TYPE_VARCHAR
		case typeTypedArray:
			skipArrayMetadata(&metadata)
		}
		simplified = append(simplified, logType)
		kept = append(kept, metadata.take(metadataSize(logType))...)
	}
	simplified = slices.Concat(simplified, mysql.PutLengthEncodedString(kept), in.rest)

	in.bitmap(len(logTypes)) // which columns are nullable
	if in.err != nil || metadata.err != nil {
		return nil, nil, errTruncated
	}
	return simplified, logTypes, checkOptionalMetadata(in)
}

func metadataSize(logType byte) uint64 {
	switch logType {
	case mysql.MYSQL_TYPE_STRING, mysql.MYSQL_TYPE_VAR_STRING, mysql.MYSQL_TYPE_VARCHAR,
		mysql.MYSQL_TYPE_NEWDECIMAL, mysql.MYSQL_TYPE_BIT:
		return 2
	case mysql.MYSQL_TYPE_BLOB, mysql.MYSQL_TYPE_GEOMETRY, mysql.MYSQL_TYPE_JSON, mysql.MYSQL_TYPE_VECTOR,
		mysql.MYSQL_TYPE_FLOAT, mysql.MYSQL_TYPE_DOUBLE,
		mysql.MYSQL_TYPE_TIME2, mysql.MYSQL_TYPE_DATETIME2, mysql.MYSQL_TYPE_TIMESTAMP2:
		return 1
	default:
		return 0
	}
}

// skipArrayMetadata skips the type of a typed array's elements, and their metadata.
func skipArrayMetadata(metadata *cursor) {
	elementType := byte(metadata.number(1))
	if elementType == mysql.MYSQL_TYPE_VARCHAR {
		metadata.take(3)
	} else {
		metadata.take(metadataSize(elementType))
	}
}

// checkOptionalMetadata checks lengths, and the counts of labels, for which go-mysql allocates memory.
func checkOptionalMetadata(in cursor) error {
	for len(in.rest) > 0 {
		kind, field := byte(in.number(1)), cursor{rest: in.packedBytes()}
		hasLabels := kind == replication.TABLE_MAP_OPT_META_SET_STR_VALUE ||
			kind == replication.TABLE_MAP_OPT_META_ENUM_STR_VALUE
		if !hasLabels {
			continue
		}

		for len(field.rest) > 0 {
			for count := field.packedNumber(); count > 0 && field.err == nil; count-- {
				field.packedBytes()
			}
		}
		if field.err != nil {
			return field.err
		}
	}
	return in.err
}

// plainFormatDescription tells go-mysql's parser that table ids have six bytes, and that events have no checksums.
var plainFormatDescription = func() []byte {
	const versionAt, headerSizeAt = 2, 56
	body := make([]byte, headerSizeAt+1+int(replication.TABLE_MAP_EVENT))
	copy(body[versionAt:], "5.5.0")
	body[headerSizeAt] = replication.EventHeaderSize
	return withEventHeader(replication.FORMAT_DESCRIPTION_EVENT, body)
}()

func withEventHeader(eventType replication.EventType, body []byte) []byte {
	const typeAt, sizeAt = 4, 9
	event := append(make([]byte, replication.EventHeaderSize), body...)
	event[typeAt] = byte(eventType)
	binary.LittleEndian.PutUint32(event[sizeAt:], uint32(len(event)))
	return slices.Clip(event)
}

// parseTableMap uses a parser, because there is no other way to set the flavor of the result.
func parseTableMap(body []byte, isMariaDB bool) (*replication.TableMapEvent, error) {
	parser := replication.NewBinlogParser()
	if isMariaDB {
		parser.SetFlavor(mysql.MariaDBFlavor)
	}
	if _, err := parser.Parse(plainFormatDescription); err != nil {
		return nil, err
	}

	event, err := parser.Parse(withEventHeader(replication.TABLE_MAP_EVENT, body))
	if err != nil {
		return nil, err
	}
	return event.Event.(*replication.TableMapEvent), nil
}
