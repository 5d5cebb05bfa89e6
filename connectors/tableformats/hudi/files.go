package hudi

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// metaColumns are the first columns of each file. The first two say which commit has written the row.
var metaColumns = logtables.Columns{
	{Name: "_hoodie_commit_time", Type: types.String},
	{Name: "_hoodie_commit_seqno", Type: types.String},
	{Name: "_hoodie_record_key", Type: types.String},
	{Name: "_hoodie_partition_path", Type: types.String},
	{Name: "_hoodie_file_name", Type: types.String},
}

// instantOf returns the name of a time on the timeline.
func instantOf(t time.Time) string {
	return strings.Replace(t.UTC().Format("20060102150405.000"), ".", "", 1)
}

// baseFile is the name of a data file. Of the files in a group, readers take the one with the last instant.
type baseFile struct {
	group, writeToken, instant string
}

func baseFileAt(location string) (f baseFile) {
	group, rest, _ := strings.Cut(strings.TrimSuffix(path.Base(location), ".parquet"), "_")
	writeToken, instant, _ := strings.Cut(rest, "_")
	return baseFile{group, writeToken, instant}
}

func (f baseFile) String() string { return f.group + "_" + f.writeToken + "_" + f.instant + ".parquet" }

// NewFile plans a file outside the table (I1).
func (*tableLog) NewFile(c *logtables.Contents, commit time.Time, replaces *logtables.File) logtables.FilePlan {
	writer := rand.Int32() // keeps apart the files of two tasks, and the sequence numbers of two files
	f := baseFile{uuid.NewV7().String() + "-0", fmt.Sprintf("0-0-%d", writer), instantOf(commit)}
	if replaces != nil {
		f.group = baseFileAt(replaces.Path).group
	}

	e := &encoder{
		columns: c.Columns,
		key:     c.KeyIndexes(),
		instant: []byte(f.instant),
		prefix:  fmt.Sprintf("%s_%d_", f.instant, writer),
		name:    []byte(f.String()),
	}
	return logtables.FilePlan{
		Path:    path.Join(pendingFolder, f.String()),
		Columns: slices.Concat(metaColumns, c.Columns).WithTypes(storedTypes),
		Encode:  e.encode,
	}
}

// encoder puts Hudi's columns before the rows of a file.
type encoder struct {
	columns       logtables.Columns
	key           []int
	instant, name []byte
	prefix        string // of sequence numbers

	count           int64
	number, keyText []byte
}

func (e *encoder) encode(dst, row rows.Row) rows.Row {
	origin := row
	for range e.columns {
		_, origin = origin.Next()
	}
	row = row[:len(row)-len(origin)]

	instant, number := e.instant, e.number
	if len(origin) > 0 {
		instant, number = origin.Field(0), origin.Field(1)
	} else {
		e.number, e.count = strconv.AppendInt(append(number[:0], e.prefix...), e.count, 10), e.count+1
		number = e.number
	}

	key := number // which is what Hudi generates for a table without a key
	if e.key != nil {
		e.keyText = e.appendKey(e.keyText[:0], row)
		key = e.keyText
	}
	return append(dst.Append(instant).Append(number).Append(key).Append([]byte{}).Append(e.name), row...)
}

// appendKey appends a record key: the value of a single field, or else name:value for each, with commas between them.
func (e *encoder) appendKey(dst []byte, row rows.Row) []byte {
	for n, i := range e.key {
		if n > 0 {
			dst = append(dst, ',')
		}
		if len(e.key) > 1 {
			dst = append(append(dst, e.columns[i].Name...), ':')
		}
		dst = appendKeyField(dst, e.columns[i].Type, row.Field(i))
	}
	return dst
}

func appendKeyField(dst []byte, t iceberg.Type, value []byte) []byte {
	const secondsPerDay = 24 * 60 * 60
	if len(value) == 0 {
		return append(dst, "__empty__"...)
	}
	if decimal, isDecimal := t.(iceberg.DecimalType); isDecimal {
		return table.AppendDecimal(dst, value, decimal.Scale())
	}

	switch t {
	case types.String:
		return append(dst, value...)
	case types.Int32, types.Int64, types.Timestamp, types.TimestampTz:
		return strconv.AppendInt(dst, rows.Int(value), 10)
	case types.Date:
		return table.AppendDate(dst, time.Unix(rows.Int(value)*secondsPerDay, 0).UTC())
	case types.Bool:
		return strconv.AppendBool(dst, value[0] != 0)
	}
	return hex.AppendEncode(dst, value)
}
