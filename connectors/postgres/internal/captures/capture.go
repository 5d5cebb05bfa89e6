package captures

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/shapes"
	"github.com/penstockio/penstock/connectors/postgres/internal/values"
)

// maxRemembered limits the types and the tables that a task keeps in mind.
const maxRemembered = 100_000

// captureContext is what all captures of a task share.
type captureContext struct {
	settings *config.Settings
	source   *connectapi.Schema
	status   *relational.Status
}

// Factory makes the capture for each shape of a table.
type Factory struct {
	*captureContext

	types     map[uint32]*values.Type
	typeNames map[uint32]string                // as the stream has named them
	keys      map[sourcedb.TableID][]keyColumn // of the last capture of each table
}

// Capture turns the rows of one shape of a table into events. It is safe for concurrent use.
type Capture struct {
	// KeepsDimensions sends an array of several dimensions as its original, although its column is not sent as JSON. Binary
	// COPY loads such arrays unnoticed, and a verification has to read them too.
	KeepsDimensions bool

	Events  *sourcedb.Table
	Rules   *relational.ColumnRules
	Columns []Column // one for each value of a Row
	Key     []string // the columns that tell rows apart
	Layout  string   // is equal for two captures whose rows are encoded alike

	LacksOldKey bool // the log does not have the key of events for the old row of a change

	oid     uint32
	widened *widenedCaptures
	*captureContext
}

// Column is a column that a capture reads.
type Column struct {
	*values.Codec
	definition   values.Column
	Name         string
	Index        int            // into the columns of the relation
	details      *server.Column // nil if the catalog no longer has it
	IsNullable   bool
	IsInIdentity bool
	isHidden     bool // it is masked or truncated
}

// NewFactory returns the factory of a task. source is the schema of the source block.
func NewFactory(s *config.Settings, source *connectapi.Schema, status *relational.Status) *Factory {
	return &Factory{
		captureContext: &captureContext{s, source, status},

		types:     map[uint32]*values.Type{},
		typeNames: map[uint32]string{},
		keys:      map[sourcedb.TableID][]keyColumn{},
	}
}

// Fork returns a factory for another goroutine, which knows the types that this one has read so far.
func (c *Factory) Fork() *Factory {
	fork := NewFactory(c.settings, c.source, c.status)
	fork.types = maps.Clone(c.types)
	return fork
}

// ForgetTypes makes later captures read their types again, such as the labels of an enum.
func (c *Factory) ForgetTypes() {
	clear(c.types)
}

// NameType notes what the stream calls a type, which may be dropped by now.
func (c *Factory) NameType(oid uint32, name string) {
	if len(c.typeNames) >= maxRemembered {
		clear(c.typeNames)
	}
	c.typeNames[oid] = name
}

func (c *Factory) readTypes(conn *server.Conn, r *pgoutput.Relation) error {
	if len(c.types) >= maxRemembered {
		c.ForgetTypes()
	}

	var unknown []uint32
	for _, column := range r.Columns {
		if c.types[column.Type] == nil {
			unknown = append(unknown, column.Type)
		}
	}
	found, err := values.ReadTypes(conn.Query, unknown)
	maps.Copy(c.types, found)
	return err
}

// TypeOf returns a type that was read for a capture, or what is known of a dropped one.
func (c *Factory) TypeOf(oid uint32) *values.Type {
	if t := c.types[oid]; t != nil {
		return t
	}
	return values.DroppedType(oid, c.typeNames[oid])
}

// NewCapture returns the capture for a shape. It may read types over conn.
func (c *Factory) NewCapture(conn *server.Conn, sh shapes.Shape, rules *relational.ColumnRules) (*Capture, error) {
	r, details := sh.Relation, sh.Details()
	id := shapes.IDOf(r)
	if err := c.readTypes(conn, r); err != nil {
		return nil, err
	}

	result := &Capture{oid: r.OID, Key: sh.Key(details), widened: &widenedCaptures{}, captureContext: c.captureContext}
	result.Rules = rules.Limit(c.sendableNames(r, result.Key))
	selection := result.Rules.Select(result.Key)
	result.Layout = fmt.Sprintf("%s %q", id, result.Key)

	for _, index := range selection.Columns {
		column := c.columnOf(sh, index, details[index])
		result.Columns = append(result.Columns, Column{
			Codec:        c.settings.Values.NewCodec(column),
			definition:   column,
			Name:         column.Name,
			Index:        index,
			details:      details[index],
			IsNullable:   column.IsNullable,
			IsInIdentity: r.Columns[index].IsInIdentity,
			isHidden:     rules.Hides(column.Name),
		})

		result.Layout += fmt.Sprintf(" %q %d %d %t", column.Name, column.Type.OID, column.Modifier, column.IsNullable)
		result.LacksOldKey = result.LacksOldKey || slices.Contains(selection.KeyNames, column.Name) && !r.Columns[index].IsInIdentity
	}

	var err error
	result.Events, err = result.newTable(selection)
	return result, err
}

func (c *Capture) newTable(selection cdc.Selection) (*sourcedb.Table, error) {
	described := make([]sourcedb.Column, len(c.Columns))
	for i := range c.Columns {
		described[i] = c.Columns[i].Describe()
	}

	table, err := c.settings.NewTable(selection, described, c.source)
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", selection.ID, err)
	}
	return table, nil
}

// sendableNames returns the names of the columns, with an empty one for each whose type is not sent.
func (c *Factory) sendableNames(r *pgoutput.Relation, key []string) []string {
	names := make([]string, len(r.Columns))
	for i, column := range r.Columns {
		if c.settings.Values.Supports(c.sentTypeOf(r, i)) || slices.Contains(key, column.Name) || c.isJSONArray(r, i) {
			names[i] = column.Name
		}
	}
	return names
}

// sentTypeOf returns the type as which a column of a relation is sent.
func (c *Factory) sentTypeOf(r *pgoutput.Relation, index int) *values.Type {
	column := r.Columns[index]
	if c.settings.IsTextColumn(shapes.IDOf(r).String() + "." + column.Name) {
		return c.TypeOf(column.Type).AsText()
	}
	return c.TypeOf(column.Type)
}

// isJSONArray reports whether a column of a relation is an array that is sent as JSON.
func (c *Factory) isJSONArray(r *pgoutput.Relation, index int) bool {
	column := r.Columns[index]
	return c.sentTypeOf(r, index).IsArray() && c.settings.IsJSONArray(shapes.IDOf(r).String()+"."+column.Name)
}

func (c *Factory) columnOf(sh shapes.Shape, index int, details *server.Column) values.Column {
	streamed := sh.Relation.Columns[index]
	column := values.Column{Name: streamed.Name, Type: c.sentTypeOf(sh.Relation, index), Modifier: streamed.Modifier, IsNullable: true}
	column.IsJSONArray = c.isJSONArray(sh.Relation, index) || column.Type.IsArray() && slices.Contains(sh.JSONArrays, column.Name)

	if details != nil {
		column.IsNullable, column.Default = details.IsNullable, details.Default
		column.Inputs = sh.Definition.InputNamesOf(details)
		if c.settings.SendsComments {
			column.Comment = details.Comment
		}
	}
	if streamed.IsInIdentity && sh.Relation.Identity != pgoutput.IdentityFull {
		column.IsNullable = false
	}

	// The catalog may be newer than a row, and a table stream has one schema for all rows.
	column.IsNullable = column.IsNullable || slices.Contains(sh.Nullable, column.Name) || c.settings.IsReplica
	return column
}

// DescribeWeakKey returns a warning if two rows may get the same key in their events, and otherwise "".
func DescribeWeakKey(sh shapes.Shape, c *Capture) string {
	d := sh.Definition
	if d == nil || !slices.Equal(c.Events.KeyNames, c.Key) {
		return ""
	}

	for _, i := range d.IdentityKey {
		if column := d.Columns[i]; column.Generated != ' ' && !slices.Contains(c.Key, column.Name) {
			return fmt.Sprintf("the key of table %s has the generated column %s, which the WAL lacks, so different rows may get the "+
				"same key. Give the table another key, or publish that column (PostgreSQL 18)", c.Events.ID, column.Name)
		}
	}

	for _, column := range c.Columns {
		if column.Loss != "" && slices.Contains(c.Key, column.Name) {
			return fmt.Sprintf("the key of table %s has the column %s, and events lack its %s. So different rows may get the "+
				"same key. Choose another mode for its type, or other columns with message.key.columns",
				c.Events.ID, column.Name, column.Loss)
		}
	}

	isKeyUnknown := len(c.Key) == 0 && len(d.Key) > 0 && sh.Relation.Identity == pgoutput.IdentityFull
	if isKeyUnknown && slices.Contains(sh.Details(), nil) {
		return fmt.Sprintf("some changes of table %s are sent without a key, since columns were dropped and renamed before they "+
			"were read. Resync the table", c.Events.ID)
	}

	return ""
}

// Names returns the columns that a Row has.
func (c *Capture) Names() []string {
	names := make([]string, len(c.Columns))
	for i, column := range c.Columns {
		names[i] = column.Name
	}
	return names
}

// MaxEventBytes is what the rows of an event may take, so that it fits into a message to the worker.
const MaxEventBytes = 63 << 20

var errTooLarge = errors.New("the value is too large, since an event can have 63 MiB; use column.truncate.to.N.chars or " +
	"column.exclude.list")

// AppendWithin appends a value to a row, unless that would have more than limit bytes then.
func (c *Column) AppendWithin(row, text []byte, limit int) ([]byte, error) {
	const smallValue = 256 // those of a whole row stay within the margin of the limit

	extended, err := c.Append(row, text)
	if len(extended) > limit && len(text) > smallValue && !c.isHidden {
		return c.AppendAbsent(row), errTooLarge
	}
	return extended, err
}

// Fill encodes the value of older rows. It returns none if that has another type than the column, or can't be sent exactly.
func (c *Column) Fill(missing server.MissingValue) tablestream.Fill {
	mayBeReplaced := strings.ContainsRune(missing.Text, utf8.RuneError) // a load raises the condition for that
	if missing.Type != c.definition.Type.OID || mayBeReplaced {
		return ""
	}
	field, err := c.Append(nil, append([]byte{}, missing.Text...)) // nil would be null
	if err != nil {
		return ""
	}
	return tablestream.Fill(field)
}

// Formats returns the format in which each column is read fastest.
func (c *Capture) Formats() []int16 {
	formats := make([]int16, len(c.Columns))
	for i := range c.Columns {
		if c.Columns[i].Binary != nil {
			formats[i] = pgtype.BinaryFormatCode
		}
	}
	return formats
}

// ReadRow encodes a row of a query, and returns the table that describes it. places says where in the query each captured
// column is, with -1 for one that it lacks. hasFormats says that the query has asked for [Capture.Formats].
func (c *Capture) ReadRow(row *sourcedb.Row, cells [][]byte, places []int, hasFormats bool) (_ *sourcedb.Table, err error) {
	row.Reset()
	for i, place := range places {
		column := &c.Columns[i]
		codec := column.Codec
		switch {
		case place < 0:
			row.Data, err = column.AppendAbsent(row.Data), nil
		case hasFormats && column.Binary != nil:
			codec = column.Binary
			row.Data, err = codec.Append(row.Data, cells[place])
		default:
			row.Data, err = column.AppendWithin(row.Data, cells[place], MaxEventBytes)
		}

		if err != nil {
			err = c.AddOriginal(row, i, codec, cells[place], err)
		}
		if err != nil {
			if c.NeedsNull(column, err) {
				wide, err := c.Widen(i)
				if err != nil {
					return nil, err
				}
				return wide.ReadRow(row, cells, places, hasFormats)
			}
			if err := c.HandleBadValue(column, err); err != nil {
				return nil, err
			}
		}
		row.Ends = append(row.Ends, len(row.Data))
	}
	return c.Events, nil
}
