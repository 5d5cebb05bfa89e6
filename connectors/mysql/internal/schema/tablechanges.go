package schema

import (
	"fmt"
	"math/big"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// TableChangesSchema is the schema of the field tableChanges in Debezium's schema change events.
var TableChangesSchema = connectapi.NewArray(changeSchema).MustBuild()

var changeSchema = connectapi.NewStruct("io.debezium.connector.schema.Change").Version(1).
	Field("type", connectapi.StringSchema).
	Field("id", connectapi.StringSchema).
	Field("table", tableSchema).
	MustBuild()

var tableSchema = connectapi.NewStruct("io.debezium.connector.schema.Table").Version(1).Optional().
	Field("defaultCharsetName", connectapi.OptionalStringSchema).
	Field("primaryKeyColumnNames", optionalStringsSchema).
	Field("columns", connectapi.NewArray(columnSchema).MustBuild()).
	Field("comment", connectapi.OptionalStringSchema).
	MustBuild()

var columnSchema = connectapi.NewStruct("io.debezium.connector.schema.Column").Version(1).
	Field("name", connectapi.StringSchema).
	Field("jdbcType", connectapi.Int32Schema).
	Field("nativeType", connectapi.OptionalInt32Schema).
	Field("typeName", connectapi.StringSchema).
	Field("typeExpression", connectapi.OptionalStringSchema).
	Field("charsetName", connectapi.OptionalStringSchema).
	Field("length", connectapi.OptionalInt32Schema).
	Field("scale", connectapi.OptionalInt32Schema).
	Field("position", connectapi.Int32Schema).
	Field("optional", connectapi.OptionalBooleanSchema).
	Field("autoIncremented", connectapi.OptionalBooleanSchema).
	Field("generated", connectapi.OptionalBooleanSchema).
	Field("comment", connectapi.OptionalStringSchema).
	Field("defaultValueExpression", connectapi.OptionalStringSchema).
	Field("enumValues", optionalStringsSchema).
	MustBuild()

var optionalStringsSchema = connectapi.NewArray(connectapi.StringSchema).Optional().MustBuild()

// debeziumTable is a table as Debezium describes it, in schema change events and in the schema history.
type debeziumTable struct {
	Charset    *string          `json:"defaultCharsetName"`
	Key        []string         `json:"primaryKeyColumnNames"`
	Columns    []debeziumColumn `json:"columns"`
	Attributes []any            `json:"attributes"`

	// LegacyIndexes are the unique indexes in records of Penstock's first connector.
	LegacyIndexes []legacyIndex `json:"penstockIndexes,omitempty"`
}

type debeziumColumn struct {
	Name            string   `json:"name"`
	JDBCType        int      `json:"jdbcType"`
	TypeName        string   `json:"typeName"`
	TypeExpression  string   `json:"typeExpression"`
	Charset         *string  `json:"charsetName"`
	Length          *int64   `json:"length,omitempty"`
	Scale           *int64   `json:"scale,omitempty"`
	Position        int      `json:"position"`
	IsOptional      bool     `json:"optional"`
	IsAutoIncrement bool     `json:"autoIncremented"`
	IsGenerated     bool     `json:"generated"`
	Comment         *string  `json:"comment"`
	HasDefault      bool     `json:"hasDefaultValue"`
	Default         *string  `json:"defaultValueExpression,omitempty"`
	Labels          []string `json:"enumValues"`

	// These are only in records of Penstock's first connector.
	LegacyType   string `json:"penstockType,omitempty"`
	IsLegacyJSON bool   `json:"penstockJson,omitempty"`
}

// epoch is what Debezium writes for DEFAULT CURRENT_TIMESTAMP.
const epoch = "1970-01-01 00:00:00"

var labelEscaper = strings.NewReplacer(`'`, `''`, `\`, `\\`)

func describeTable(t *Table) *debeziumTable {
	described := &debeziumTable{Charset: nilIfEmpty(t.Charset), Key: append([]string{}, t.Key...), Attributes: []any{}}
	for i, c := range t.visibleColumns() {
		described.Columns = append(described.Columns, describeColumn(&c, i+1))
	}

	return described
}

func describeColumn(c *Column, position int) debeziumColumn {
	described := debeziumColumn{
		Name:            c.Name,
		JDBCType:        dataTypes[c.Type].jdbcType,
		TypeName:        c.TypeName(),
		TypeExpression:  c.TypeName(),
		Charset:         nilIfEmpty(c.Charset),
		Position:        position,
		IsOptional:      c.IsNullable,
		IsAutoIncrement: c.IsAutoIncrement,
		IsGenerated:     c.IsAutoIncrement, // Debezium does not set it for computed columns
		Comment:         nilIfEmpty(c.Comment),
		HasDefault:      c.IsNullable || c.Default.Kind != NoDefault,
		Default:         describeDefault(c),
		Labels:          []string{},
	}

	switch {
	case c.Type == "enum":
		described.Length = new(int64(1))
	case c.Type == "set":
		described.Length = new(int64(2*len(c.Labels) - 1))
	case c.family() == clockFamily && c.Scale > 0:
		described.Length = new(int64(c.Scale))
	case c.Length != NoLength:
		described.Length = new(int64(c.Length))
		if c.Scale != NoLength {
			described.Scale = new(int64(c.Scale))
		}
	}

	for _, label := range c.Labels {
		described.Labels = append(described.Labels, "'"+labelEscaper.Replace(label)+"'")
	}

	return described
}

func describeDefault(c *Column) *string {
	switch c.Default.Kind {
	case StringDefault, NumberDefault:
		return new(c.Default.Text)
	case NowDefault:
		return new(epoch)
	case BinaryDefault:
		if bits, ok := new(big.Int).SetString(c.Default.Text, 16); ok && c.Type == "bit" {
			return new(bits.Text(2))
		}
		return nil
	default:
		return nil
	}
}

// quoteID returns "database"."table".
func quoteID(id TableID) string {
	return fmt.Sprintf(`"%s"."%s"`, strings.ReplaceAll(id.Database, `"`, `""`), strings.ReplaceAll(id.Name, `"`, `""`))
}

func nilIfEmpty(s string) *string {
	if s == "" {
		return nil
	}

	return &s
}

// AppendTableChanges appends changes as the value of a struct's field that has [TableChangesSchema].
func AppendTableChanges(dst []byte, changes []Change, withComments bool) []byte {
	return appendArray(dst, changes, func(dst []byte, change Change) []byte {
		dst = connectapi.AppendString(dst, change.Type.String())
		dst = connectapi.AppendString(dst, quoteID(change.ID))

		t := change.Table
		if t != nil && !withComments {
			t = t.withoutComments()
		}

		return appendOptional(dst, t, appendTable)
	})
}

func (t *Table) withoutComments() *Table {
	clone := t.cloneAs(t.ID)
	clone.Comment = ""
	for i := range clone.Columns {
		clone.Columns[i].Comment = ""
	}

	return clone
}

func appendTable(dst []byte, t Table) []byte {
	described := describeTable(&t)

	dst = appendOptional(dst, described.Charset, connectapi.AppendString)
	dst = appendArray(connectapi.AppendNotNull(dst), described.Key, connectapi.AppendString)
	dst = appendArray(dst, described.Columns, appendColumn)

	return appendOptional(dst, nilIfEmpty(t.Comment), connectapi.AppendString)
}

func appendColumn(dst []byte, c debeziumColumn) []byte {
	dst = connectapi.AppendString(dst, c.Name)
	dst = connectapi.AppendInt(dst, int64(c.JDBCType))
	dst = connectapi.AppendNull(dst) // nativeType
	dst = connectapi.AppendString(dst, c.TypeName)
	dst = appendOptional(dst, &c.TypeExpression, connectapi.AppendString)
	dst = appendOptional(dst, c.Charset, connectapi.AppendString)
	dst = appendOptional(dst, c.Length, connectapi.AppendInt)
	dst = appendOptional(dst, c.Scale, connectapi.AppendInt)
	dst = connectapi.AppendInt(dst, int64(c.Position))
	dst = appendOptional(dst, &c.IsOptional, connectapi.AppendBool)
	dst = appendOptional(dst, &c.IsAutoIncrement, connectapi.AppendBool)
	dst = appendOptional(dst, &c.IsGenerated, connectapi.AppendBool)
	dst = appendOptional(dst, c.Comment, connectapi.AppendString)
	dst = appendOptional(dst, c.Default, connectapi.AppendString)

	if len(c.Labels) == 0 {
		return connectapi.AppendNull(dst)
	}

	return appendArray(connectapi.AppendNotNull(dst), c.Labels, connectapi.AppendString)
}

func appendOptional[T any](dst []byte, value *T, appendValue func([]byte, T) []byte) []byte {
	if value == nil {
		return connectapi.AppendNull(dst)
	}

	return appendValue(connectapi.AppendNotNull(dst), *value)
}

func appendArray[T any](dst []byte, values []T, appendValue func([]byte, T) []byte) []byte {
	if len(values) > 0 {
		dst = connectapi.AppendBlock(dst, len(values))
	}
	for _, value := range values {
		dst = appendValue(dst, value)
	}

	return connectapi.AppendEnd(dst)
}
