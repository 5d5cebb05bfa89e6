package delta

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/internal/parquetwrite"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

const (
	lastCheckpointName        = "_last_checkpoint"
	defaultCheckpointInterval = 10
)

func checkpointName(number int64) string { return fmt.Sprintf("%020d.checkpoint.parquet", number) }

// v2Checkpoint matches what follows the version in the name of a checkpoint that has a UUID.
var v2Checkpoint = regexp.MustCompile(`^checkpoint\.[0-9a-fA-F-]{36}\.(json|parquet)$`)

// checkpointColumns are those of an action. Its JSON is the bridge between the two.
var checkpointColumns = func() logtables.Columns {
	text, long, integer, boolean := types.String, types.Int64, types.Int32, types.Bool
	texts, textMap := &iceberg.ListType{Element: text}, &iceberg.MapType{KeyType: text, ValueType: text}
	structOf := func(namesAndTypes ...any) *iceberg.StructType {
		s := &iceberg.StructType{}
		for rest := namesAndTypes; len(rest) > 0; rest = rest[2:] {
			s.FieldList = append(s.FieldList, iceberg.NestedField{Name: rest[0].(string), Type: rest[1].(iceberg.Type)})
		}
		return s
	}

	vector := structOf("storageType", text, "pathOrInlineDv", text, "offset", integer, "sizeInBytes", integer, "cardinality", long)
	return structOf(
		"protocol", structOf("minReaderVersion", integer, "minWriterVersion", integer, "readerFeatures", texts, "writerFeatures", texts),
		"metaData", structOf("id", text, "name", text, "description", text, "format", structOf("provider", text, "options", textMap),
			"schemaString", text, "partitionColumns", texts, "createdTime", long, "configuration", textMap),
		"txn", structOf("appId", text, "version", long, "lastUpdated", long),
		"domainMetadata", structOf("domain", text, "configuration", text, "removed", boolean),
		"add", structOf("path", text, "partitionValues", textMap, "size", long, "modificationTime", long, "dataChange", boolean,
			"stats", text, "tags", textMap, "deletionVector", vector),
		"remove", structOf("path", text, "deletionTimestamp", long, "dataChange", boolean, "extendedFileMetadata", boolean,
			"partitionValues", textMap, "size", long, "deletionVector", vector),
	).FieldList
}()

// newestCheckpoint returns the last checkpoint that has all its parts, and their names. Those are nil if there is none.
func newestCheckpoint(entries []filestore.Entry) (number int64, names []string) {
	found := map[[2]int64][]string{}
	for _, e := range entries {
		version, rest, isNumbered := splitName(e.Name)
		part, parts := int64(1), int64(1)
		if rest != "checkpoint.parquet" {
			_, err := fmt.Sscanf(strings.ReplaceAll(rest, ".", " "), "checkpoint %d %d parquet", &part, &parts)
			isNumbered = isNumbered && err == nil && strings.HasSuffix(rest, ".parquet")
		}
		if !isNumbered {
			continue
		}

		id := [2]int64{version, parts}
		if found[id] = append(found[id], e.Name); int64(len(found[id])) == parts {
			number, names = version, found[id]
		}
	}
	return number, names
}

func (l *tableLog) readCheckpoint(ctx context.Context, name string, visit func(*action)) error {
	contents, err := l.log.Read(ctx, name)
	if err != nil {
		return err
	}

	rowType := &iceberg.StructType{FieldList: checkpointColumns}
	return rows.ReadByName(ctx, bytes.NewReader(contents), checkpointColumns.Layout(), func(_ uint32, row rows.Row) error {
		var a action
		if err := json.Unmarshal([]byte(textOf(fromValue(rowType, row))), &a); err != nil {
			return err
		}
		visit(&a)
		return nil
	})
}

func (l *tableLog) checkpointIfDue(ctx context.Context) error {
	interval, err := strconv.ParseInt(l.metadata.Configuration[checkpointsProperty], 10, 64)
	if err != nil || interval < 1 {
		interval = defaultCheckpointInterval
	}
	if l.commits-max(l.checkpointed, 1) < interval && !l.needsCheckpoint {
		return nil
	}
	if err := l.checkpoint(ctx); err != nil || l.lastHash == sha256.Sum256(nil) {
		return err
	}

	// If the table was dropped meanwhile, the checkpoint alone would bring it back.
	if _, err := l.log.Read(ctx, commitName(l.commits-1)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(l.log.Remove(ctx, lastCheckpointName), l.log.Remove(ctx, checkpointName(l.commits-1)))
}

// checkpoint writes the snapshot as one Parquet file.
func (l *tableLog) checkpoint(ctx context.Context) error {
	actions := l.checkpointActions()
	number, rowType := l.commits-1, &iceberg.StructType{FieldList: checkpointColumns}

	var contents bytes.Buffer
	_, err := rows.Write(&contents, checkpointColumns.Layout(), parquetwrite.Snappy, func(yield func(rows.Row, error) bool) {
		for _, a := range actions {
			var value any
			decoder := json.NewDecoder(strings.NewReader(textOf(a)))
			decoder.UseNumber()
			if err := decoder.Decode(&value); !yield(toValue(rowType, value), err) {
				return
			}
		}
	})
	if err == nil {
		err = filestore.Write(ctx, l.log, checkpointName(number), contents.Bytes())
	}
	if err == nil {
		err = filestore.Write(ctx, l.log, lastCheckpointName, fmt.Appendf(nil, `{"version":%d,"size":%d}`, number, len(actions)))
	}
	if err != nil {
		return fmt.Errorf("writing the checkpoint of version %d: %w", number, err)
	}

	l.checkpointed, l.needsCheckpoint = l.commits, false
	return nil
}

// checkpointActions returns the actions that make up the snapshot. It forgets expired tombstones.
func (l *tableLog) checkpointActions() []action {
	actions := []action{{Protocol: l.protocol}, {Metadata: l.metadata}}
	for _, t := range l.transactions {
		actions = append(actions, action{Transaction: t})
	}
	for _, d := range l.domains {
		actions = append(actions, action{Domain: d})
	}
	for _, a := range l.files {
		copied := *a
		copied.DataChange = false
		actions = append(actions, action{Add: &copied})
	}

	expiry := time.Now().Add(-l.metadata.fileRetention()).UnixMilli()
	for id, r := range l.tombstones {
		if r.DataChange = false; r.Time < expiry {
			delete(l.tombstones, id)
		} else {
			actions = append(actions, action{Remove: r})
		}
	}
	return actions
}

// toValue returns the value in a row for decoded JSON, which has the type.
func toValue(t iceberg.Type, decoded any) []byte {
	value := rows.Row{}
	switch decoded := decoded.(type) {
	case nil:
		return nil
	case string:
		return append(value, decoded...)
	case bool:
		return connectapi.AppendBool(value, decoded)
	case json.Number:
		n, _ := decoded.Int64() // it was one
		return value.AppendInt(n).Field(0)
	case []any:
		for _, element := range decoded {
			value = value.Append(toValue(types.String, element))
		}
	case map[string]any:
		if s, isStruct := t.(*iceberg.StructType); isStruct {
			for _, f := range s.FieldList {
				value = value.Append(toValue(f.Type, decoded[f.Name]))
			}
			return value
		}
		for key, element := range decoded {
			value = value.Append(toValue(types.String, key)).Append(toValue(types.String, element))
		}
	}
	return value
}

// fromValue undoes toValue.
func fromValue(t iceberg.Type, value rows.Row) any {
	if value == nil {
		return nil
	}
	next := func(t iceberg.Type) any {
		var field []byte
		field, value = value.Next()
		return fromValue(t, field)
	}

	members := map[string]any{}
	switch t := t.(type) {
	case *iceberg.StructType:
		for _, f := range t.FieldList {
			members[f.Name] = next(f.Type)
		}
		return members
	case *iceberg.MapType:
		for len(value) > 0 {
			key := fmt.Sprint(next(t.KeyType))
			members[key] = next(t.ValueType)
		}
		return members
	case *iceberg.ListType:
		elements := []any{}
		for len(value) > 0 {
			elements = append(elements, next(t.Element))
		}
		return elements
	case iceberg.BooleanType:
		return value[0] != 0
	case iceberg.StringType:
		return string(value)
	}
	return rows.Int(value)
}
