package postgres

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/connectors/postgres/internal/values"
)

// maxRemembered limits the types and the tables that a task keeps in mind.
const maxRemembered = 100_000

// captureContext is what all captures of a task share.
type captureContext struct {
	settings *settings
	source   *connectapi.Schema
	status   *relational.Status
}

// captureFactory makes the capture for each shape of a table.
type captureFactory struct {
	*captureContext

	types     map[uint32]*values.Type
	typeNames map[uint32]string       // as the stream has named them
	outlines  map[cdc.TableID]outline // of the last capture of each table
}

// capture turns the rows of one shape of a table into events. It is safe for concurrent use.
type capture struct {
	events  *cdc.Table
	rules   *relational.ColumnRules
	columns []capturedColumn // one for each value of a Row
	key     []string         // the columns that tell rows apart
	layout  string           // is equal for two captures whose rows are encoded alike

	lacksOldKey bool // the log does not have the key of events for the old row of a change

	widened *widenedCaptures
	*captureContext
}

type capturedColumn struct {
	*values.Codec
	definition   values.Column
	name         string
	index        int            // into the columns of the relation
	details      *server.Column // nil if the catalog no longer has it
	isNullable   bool
	isInIdentity bool
	isHidden     bool // it is masked or truncated
}

// shape is what is known of a table at one position of the log.
type shape struct {
	relation   *pgoutput.Relation
	definition *server.Definition // from the catalog, so it may be newer; nil if the table is gone
	lastKey    []string           // of the table's last capture
	nullable   []string           // columns in which a NULL was seen
}

func newCaptureFactory(s *settings, source *connectapi.Schema, status *relational.Status) *captureFactory {
	return &captureFactory{
		captureContext: &captureContext{s, source, status},

		types:     map[uint32]*values.Type{},
		typeNames: map[uint32]string{},
		outlines:  map[cdc.TableID]outline{},
	}
}

// forgetTypes makes later captures read their types again, such as the labels of an enum.
func (c *captureFactory) forgetTypes() {
	clear(c.types)
}

func (c *captureFactory) nameType(oid uint32, name string) {
	if len(c.typeNames) >= maxRemembered {
		clear(c.typeNames)
	}
	c.typeNames[oid] = name
}

func (c *captureFactory) readTypes(conn *server.Conn, r *pgoutput.Relation) error {
	if len(c.types) >= maxRemembered {
		c.forgetTypes()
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

func (c *captureFactory) typeOf(oid uint32) *values.Type {
	if t := c.types[oid]; t != nil {
		return t
	}
	return values.DroppedType(oid, c.typeNames[oid])
}

// newCapture returns the capture for a shape. It may read types over conn.
func (c *captureFactory) newCapture(conn *server.Conn, sh shape, rules *relational.ColumnRules) (*capture, error) {
	r, details := sh.relation, sh.details()
	id := idOf(r)
	if err := c.readTypes(conn, r); err != nil {
		return nil, err
	}

	result := &capture{key: sh.key(details), widened: &widenedCaptures{}, captureContext: c.captureContext}
	result.rules = rules.Limit(c.sendableNames(r, result.key))
	selection := result.rules.Select(result.key)
	result.layout = fmt.Sprintf("%s %q", id, result.key)

	for _, index := range selection.Columns {
		column := c.columnOf(sh, index, details[index])
		result.columns = append(result.columns, capturedColumn{
			Codec:        c.settings.values.NewCodec(column),
			definition:   column,
			name:         column.Name,
			index:        index,
			details:      details[index],
			isNullable:   column.IsNullable,
			isInIdentity: r.Columns[index].IsInIdentity,
			isHidden:     rules.Hides(column.Name),
		})

		result.layout += fmt.Sprintf(" %q %d %d %t", column.Name, column.Type.OID, column.Modifier, column.IsNullable)
		result.lacksOldKey = result.lacksOldKey || slices.Contains(selection.KeyNames, column.Name) && !r.Columns[index].IsInIdentity
	}

	var err error
	result.events, err = result.newTable(selection)
	return result, err
}

func (c *capture) newTable(selection cdc.Selection) (*cdc.Table, error) {
	described := make([]cdc.Column, len(c.columns))
	for i := range c.columns {
		described[i] = c.columns[i].Describe()
	}

	table, err := c.settings.NewTable(selection, described, c.source)
	if err != nil {
		return nil, fmt.Errorf("table %s: %w", selection.ID, err)
	}
	return table, nil
}

// captureFor is like newCapture, and tells the user what is wrong with the table.
func (t *task) captureFor(conn *server.Conn, sh shape) (*capture, error) {
	rules, err := t.rulesFor(conn, sh)
	if err != nil {
		return nil, err
	}
	result, err := t.factory.newCapture(conn, sh, rules)
	if err != nil {
		return nil, err
	}

	t.status.ShowInheritedMasks(rules)
	t.factory.warnOfTypes(result, sh.relation)
	result.showInexactColumns()
	t.driver.UseTable(result.events)
	t.factory.warnOfMigration(result)
	if problem := sh.describeWeakKey(result); problem != "" && t.settings.Streams {
		t.status.ShowLoss(codeWeakKey, connectapi.Subject{Table: result.events.ID.String()}, relational.NoRemedy, problem)
	}
	return result, nil
}

func (c *captureFactory) warnOfTypes(result *capture, r *pgoutput.Relation) {
	id, sent := result.events.ID, result.names()
	for _, column := range r.Columns {
		if t := c.typeOf(column.Type); !slices.Contains(sent, column.Name) && result.rules.Sends(column.Name) {
			w := cdc.Warning{Subject: id.String() + "." + column.Name, Message: "a column is left out, since its type has no mapping"}
			c.status.Warn(w, "type", t.Name, "advice", "to send its text, set include.unknown.datatypes=true")
		}
	}
}

func idOf(r *pgoutput.Relation) cdc.TableID {
	return cdc.TableID{Namespace: r.Schema, Name: r.Name}
}

// sendableNames returns the names of the columns, with an empty one for each whose type is not sent.
func (c *captureFactory) sendableNames(r *pgoutput.Relation, key []string) []string {
	names := make([]string, len(r.Columns))
	for i, column := range r.Columns {
		if c.settings.values.Supports(c.typeOf(column.Type)) || slices.Contains(key, column.Name) || c.isJSONArray(r, i) {
			names[i] = column.Name
		}
	}
	return names
}

// isJSONArray reports whether a column of a relation is an array that is sent as JSON.
func (c *captureFactory) isJSONArray(r *pgoutput.Relation, index int) bool {
	column := r.Columns[index]
	return c.typeOf(column.Type).IsArray() && c.settings.jsonArrays(idOf(r).String()+"."+column.Name)
}

func (c *captureFactory) columnOf(sh shape, index int, details *server.Column) values.Column {
	streamed := sh.relation.Columns[index]
	column := values.Column{Name: streamed.Name, Type: c.typeOf(streamed.Type), Modifier: streamed.Modifier, IsNullable: true}
	column.IsJSONArray = c.isJSONArray(sh.relation, index)

	if details != nil {
		column.IsNullable, column.Default = details.IsNullable, details.Default
		if c.settings.SendsComments {
			column.Comment = details.Comment
		}
	}
	if streamed.IsInIdentity && sh.relation.Identity != pgoutput.IdentityFull {
		column.IsNullable = false
	}
	column.IsNullable = column.IsNullable || slices.Contains(sh.nullable, column.Name)
	return column
}

// details returns the catalog's column for each column of the relation, or nil where none fits any more.
func (sh shape) details() []*server.Column {
	streamed := sh.relation.Columns
	details := make([]*server.Column, len(streamed))
	if sh.definition == nil {
		return details
	}

	byName := map[string]*server.Column{}
	for i, column := range sh.definition.Columns {
		byName[column.Name] = &sh.definition.Columns[i]
	}
	for i, column := range streamed {
		details[i] = byName[column.Name]
	}

	// Each run of columns that were not found was renamed or dropped since.
	for first := 0; first < len(details); first++ {
		end := first
		for end < len(details) && details[end] == nil {
			end++
		}
		if end > first {
			copy(details[first:end], sh.renamedColumns(details, first, end))
		}
		first = end
	}

	for i, column := range details {
		if column != nil && column.Type != streamed[i].Type {
			details[i] = nil
		}
	}
	return details
}

// renamedColumns returns the catalog's columns for those of the relation from first up to end, with nil for dropped ones.
// Columns keep their numbers, but the stream does not have those. So it returns nothing if the neighbors leave a doubt.
func (sh shape) renamedColumns(details []*server.Column, first, end int) []*server.Column {
	present, count := sh.definition.Columns, end-first
	number := int64(1)
	if first > 0 {
		number = details[first-1].Number + 1
	}

	// places has the column of each number up to the next neighbor, with nil for a dropped one. Without such a
	// neighbor, the numbers after the first few belong to columns that were added since.
	var places []*server.Column
	isLast := end == len(details)
	isInRun := func() bool {
		if isLast {
			return len(places) < count
		}
		return number < details[end].Number
	}

	for ; isInRun(); number++ {
		switch i := slices.IndexFunc(present, func(c server.Column) bool { return c.Number == number }); {
		case i < 0:
			places = append(places, nil)
		case slices.Contains(details, &present[i]): // names were swapped
			return nil
		case present[i].Generated == ' ':
			places = append(places, &present[i])
		}
	}

	remaining := slices.DeleteFunc(slices.Clone(places), func(c *server.Column) bool { return c == nil })
	switch {
	case len(remaining) == count: // all drops are older than the change
		return remaining
	case len(places) == count && !isLast: // all drops are newer
		return places
	}
	return nil
}

// key returns the columns that tell the rows apart. Where the log has only some columns of an old row, the key must be
// among those, or a delete would have none.
func (sh shape) key(details []*server.Column) []string {
	var identity []string
	for _, column := range sh.relation.Columns {
		if column.IsInIdentity && sh.relation.Identity != pgoutput.IdentityFull {
			identity = append(identity, column.Name)
		}
	}

	var key, identityKey []string
	if d := sh.definition; d != nil {
		key, identityKey = sh.streamedNames(details, d.Key), sh.streamedNames(details, d.IdentityKey)
	}

	hasIdentity := func(key []string) bool { return len(key) == len(identity) && isSubset(key, identity) }
	isCatalogNewer := slices.Contains(details, nil)
	switch {
	case len(identity) > 0 && key != nil && sh.relation.Identity == pgoutput.IdentityIndex && isSubset(key, identity):
		return key
	case len(identity) > 0:
		// The stream has the columns in the table's order. Events have them in that of the index.
		candidates := [][]string{identityKey, key, sh.lastKey, identity}
		return candidates[slices.IndexFunc(candidates, hasIdentity)]
	case key == nil && isCatalogNewer && isSubset(sh.lastKey, sh.names()):
		return sh.lastKey
	}
	return key
}

// describeWeakKey returns a warning if two rows may get the same key in their events, and otherwise "".
func (sh shape) describeWeakKey(c *capture) string {
	d := sh.definition
	if d == nil || !slices.Equal(c.events.KeyNames, c.key) {
		return ""
	}

	for _, i := range d.IdentityKey {
		if column := d.Columns[i]; column.Generated != ' ' && !slices.Contains(c.key, column.Name) {
			return fmt.Sprintf("the key of table %s has the generated column %s, which the log lacks, so different rows may get the "+
				"same key. Give the table another key, or publish that column (PostgreSQL 18)", c.events.ID, column.Name)
		}
	}

	for _, column := range c.columns {
		if column.Loss != "" && slices.Contains(c.key, column.name) {
			return fmt.Sprintf("the key of table %s has the column %s, and events lack its %s. So different rows may get the "+
				"same key. Choose another mode for its type, or other columns with message.key.columns",
				c.events.ID, column.name, column.Loss)
		}
	}

	isKeyUnknown := len(c.key) == 0 && len(d.Key) > 0 && sh.relation.Identity == pgoutput.IdentityFull
	if isKeyUnknown && slices.Contains(sh.details(), nil) {
		return fmt.Sprintf("some changes of table %s are sent without a key, since columns were dropped and renamed before they "+
			"were read. Load the table again", c.events.ID)
	}

	if d.IsKeyDeferrable && slices.Equal(c.key, d.Names(d.Key)) {
		return fmt.Sprintf("the key of table %s is DEFERRABLE. If two rows have the same key for a moment, as in UPDATE SET id = id + 1, "+
			"consumers lose one of them. Choose other columns with message.key.columns", c.events.ID)
	}
	return ""
}

func (sh shape) names() []string {
	names := make([]string, len(sh.relation.Columns))
	for i, column := range sh.relation.Columns {
		names[i] = column.Name
	}
	return names
}

// streamedNames returns what the relation calls some columns of the definition, or nil unless it has them all.
func (sh shape) streamedNames(details []*server.Column, columns []int) (names []string) {
	for _, column := range columns {
		i := slices.Index(details, &sh.definition.Columns[column])
		if i < 0 { // it may have another type by now
			i = slices.Index(sh.names(), sh.definition.Columns[column].Name)
		}
		if i < 0 {
			return nil
		}
		names = append(names, sh.relation.Columns[i].Name)
	}
	return names
}

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(all, name) })
}

// names returns the columns that a Row has.
func (c *capture) names() []string {
	names := make([]string, len(c.columns))
	for i, column := range c.columns {
		names[i] = column.name
	}
	return names
}

// maxEventBytes is what the rows of an event may take, so that it fits into a message to the worker.
const maxEventBytes = 63 << 20

var errTooLarge = errors.New("the value is too large, since an event can have 63 MiB; use column.truncate.to.N.chars or " +
	"column.exclude.list")

// append appends a value to a row, unless that would have more than limit bytes then.
func (c *capturedColumn) append(row, text []byte, limit int) ([]byte, error) {
	const smallValue = 256 // those of a whole row stay within the margin of the limit

	extended, err := c.Append(row, text)
	if len(extended) > limit && len(text) > smallValue && !c.isHidden {
		return c.AppendAbsent(row), errTooLarge
	}
	return extended, err
}

// readRow encodes a row of a query, and returns the table that describes it. places says where in the query each captured
// column is, with -1 for one that it lacks.
func (c *capture) readRow(row *cdc.Row, texts [][]byte, places []int) (_ *cdc.Table, err error) {
	row.Reset()
	for i, place := range places {
		column := &c.columns[i]

		if place < 0 {
			row.Data = column.AppendAbsent(row.Data)
		} else if row.Data, err = column.append(row.Data, texts[place], maxEventBytes); err != nil {
			if c.needsNull(column, err) {
				wide, err := c.widen(i)
				if err != nil {
					return nil, err
				}
				return wide.readRow(row, texts, places)
			}
			if err := c.handleBadValue(column, err); err != nil {
				return nil, err
			}
		}
		row.Ends = append(row.Ends, len(row.Data))
	}
	return c.events, nil
}
