package topictables

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Table has the columns of one topic.
type Table struct {
	rules.Table
	Topic      string `json:"topic"`
	ShownTopic string `json:"shown_topic"` // without the prefix that a pipeline gives to the topics of its connector

	HasEvents bool             `json:"events,omitempty"`   // its messages are Debezium's envelopes
	Described tablestream.Name `json:"described,omitzero"` // the table that they name
	Database  string           `json:"database,omitempty"` // if they name it beside a schema
	EventKey  []string         `json:"event_key,omitempty"`

	// LacksEventKey is true if a rule has named the key from the start, and no longer does. The next event then sets it.
	LacksEventKey bool `json:"lacks_event_key,omitempty"`

	HasDocuments bool `json:"documents,omitempty"` // the events are MongoDB's

	// These are explained in oldrows.go.
	Identity           replicaIdentity `json:"identity,omitzero"`
	AcceptsPartialRows bool            `json:"accepts_partial_rows,omitempty"`

	// AcceptedLosses has the code and the column of each kind of loss after which a user has resumed the table. See losses.go.
	AcceptedLosses []string `json:"accepted_losses,omitempty"`

	// NeedsOldEvents is true if an event has lacked unchanged TOAST values, which compaction would lose.
	NeedsOldEvents bool `json:"needs_old_events,omitempty"`

	// HighestKey is at least the highest key of all rows so far, if the key is one integer.
	HighestKey int64 `json:"highest_key,omitempty"`

	// FieldSets has digests of the recent sets of field names. None of them is a rename of a hidden column.
	FieldSets []string `json:"field_sets,omitempty"`

	settings   *Settings
	rule       streamspec.Rule
	report     func(connectapi.Condition)
	warnedAt   map[[2]string]time.Time // by code and column
	projection *rules.Projection       // nil until the stream is defined

	layouts    map[*connectapi.Schema]*layout
	lastLayout *layout
	checkedKey *connectapi.Schema
	converter
}

// The columns with which a table of other messages than events begins.
const (
	keyColumn    = "_key"
	placeColumns = 5
)

var (
	placeNames   = [placeColumns]string{"_topic", "_partition", "_offset", "_timestamp", keyColumn}
	placeSchemas = [placeColumns]*connectapi.Schema{
		textSchema, connectapi.OptionalInt32Schema, connectapi.OptionalInt64Schema,
		connectapi.NewTimestamp().Optional().MustBuild(), textSchema,
	}
)

const (
	maxColumns   = 2000 // of a table whose messages have schemas
	maxLayouts   = 256
	maxFieldSets = 100
)

// CodeColumnSplit is the code of the condition for a field whose values are in two columns.
const CodeColumnSplit = "column-split"

// Open prepares a new or a stored table. report gets the conditions of data loss.
func (t *Table) Open(s *Settings, report func(connectapi.Condition)) {
	t.settings, t.rule, t.report = s, s.rules.RuleOf(t.Name), report
	t.warnedAt = map[[2]string]time.Time{}
	t.forgetLayouts()
	if t.HasEvents && len(t.Key) > 0 && len(t.EventKey)+len(t.rule.Key) == 0 {
		t.LacksEventKey = true
	}
	if t.Key = t.EventKey; len(t.rule.Key) > 0 {
		t.Key = t.rule.Key
	}

	// The key of a message often repeats one of its fields, which may be hidden.
	t.keepsKey = !t.rule.HidesColumns() || t.isKey(keyColumn) || s.rules.HidesName(t.Name, keyColumn)
	if !t.HasEvents && len(t.Columns) == 0 {
		for i, name := range placeNames {
			t.Columns = append(t.Columns, newColumn(name, placeSchemas[i]))
		}
	}
}

// IsOrdered reports whether the order of messages in different partitions matters.
func (t *Table) IsOrdered() bool { return t.HasEvents || len(t.Key) > 0 }

// SurvivesCompaction reports whether the last message of each key is enough to make the table.
func (t *Table) SurvivesCompaction() bool {
	isKeyOfMessages := len(t.Key) > 0 && slices.Equal(t.Key, t.EventKey) || slices.Equal(t.Key, []string{keyColumn})
	return isKeyOfMessages && !t.NeedsOldEvents
}

func (t *Table) isKey(column string) bool {
	return slices.ContainsFunc(t.Key, func(name string) bool { return strings.EqualFold(name, column) })
}

func newColumn(name string, schema *connectapi.Schema) rules.Column {
	return rules.Column{Column: tablestream.Column{ID: name, Name: name, Schema: tablestream.Schema{Schema: schema}}}
}

// fieldOf returns the name of the field whose values a column has. If the column has another name, the field's is its
// former name, so that the same masks apply.
func fieldOf(c *rules.Column) string {
	if len(c.FormerNames) > 0 {
		return c.FormerNames[0]
	}
	return c.Name
}

// firstField returns the index of the first column that comes from a field.
func (t *Table) firstField() int {
	if t.HasEvents {
		return 0
	}
	return placeColumns
}

// Learn adds or widens the columns that an event needs, and reports whether the stream has to be defined again.
// canRebuild reports whether the topic can be read again, so that a column may get a type to which targets can't change
// it in place.
func (t *Table) Learn(e *Event, canRebuild func() bool) (isChanged bool, err error) {
	switch o := &e.origin; {
	case e.isTombstone():
		return false, nil
	case t.HasEvents && !e.isEnvelope:
		return false, errors.New("it is no change event, unlike the first messages of its topic")
	case !t.HasEvents && e.isEnvelope:
		return false, errors.New("it is a change event, unlike the first messages of its topic")
	case t.HasEvents && (string(o.table) != t.Described.Table || string(o.namespace) != t.Described.Namespace):
		return false, fmt.Errorf("it describes the table %.200s, but its topic has the table %s", o.name(), t.Described)
	case e.row.IsNull():
		return false, nil
	}

	t.noteDatabase(e)
	keyColumns := len(t.Key)
	if err := t.checkKey(e); err != nil {
		return false, err
	}
	isChanged = len(t.Key) != keyColumns

	rows := [...]connectapi.Value{e.row, e.before}
	for _, row := range rows {
		if row.IsNull() || t.hasLearned(row) {
			continue
		}
		hasGrown, err := t.grow(e, row, canRebuild)
		if isChanged = isChanged || hasGrown; err != nil {
			return isChanged, err
		}
	}
	return isChanged, nil
}

// checkKey returns an error if an event has another key than the table. The first event sets the table's key.
func (t *Table) checkKey(e *Event) error {
	schema := e.key.Schema()
	if !t.HasEvents || len(t.rule.Key) > 0 || schema == t.checkedKey && schema != nil && !e.key.IsNull() {
		return nil
	}

	const advice = `Name the columns that identify a row with "key" in the table's rule`
	var names []string
	if !e.key.IsNull() {
		if !table.HasColumns(schema) {
			return obstaclef(nil, "its key can't be read, or has no fields. %s", advice)
		}
		for _, f := range schema.Fields() {
			names = append(names, f.Name)
		}
	}

	if len(t.Columns) == 0 || t.LacksEventKey {
		t.Key, t.EventKey, t.LacksEventKey = names, names, false
	}
	if len(names) != len(t.Key) || slices.ContainsFunc(names, func(name string) bool { return !t.isKey(name) }) {
		return obstaclef(nil, "it has the key %q, but the table has the key %q. %s", names, t.Key, advice)
	}
	t.checkedKey = schema
	return nil
}

// growth is a change of a table's columns, which takes effect only if all fields of a message fit.
type growth struct {
	*Table
	event      *Event
	canRebuild func() bool

	columns    []rules.Column
	isChanged  bool
	conditions []connectapi.Condition
}

// grow adds and widens columns until they hold the fields of a struct.
func (t *Table) grow(e *Event, v connectapi.Value, canRebuild func() bool) (isChanged bool, _ error) {
	g := growth{Table: t, event: e, canRebuild: canRebuild, columns: slices.Clone(t.Columns)}
	row, in := v.Schema(), v.Reader()
	for _, f := range row.Fields() {
		value := in.Value(f.Schema)
		// Events keep their unlisted columns, so that checkHidden notices a rename.
		if !t.HasEvents && t.settings.rules.Ignores(t.Name, f.Name) && len(t.columnsOf(t.Columns, f.Name)) == 0 {
			continue
		}

		err := g.add(f)
		if isLongInteger(value) && err == nil {
			err = g.addLongInteger(f)
		}
		if err != nil {
			return false, err
		}
	}

	switch count := len(g.columns) - t.firstField(); {
	case len(g.columns) == len(t.Columns):
	case e.isInferred && count > t.settings.MaxColumns:
		return false, fmt.Errorf("it would give the table more than %d columns. Raise messages.max.columns under source.config",
			t.settings.MaxColumns)
	case count > maxColumns:
		return false, fmt.Errorf("it would give the table more than %d columns", maxColumns)
	}
	if err := g.checkHidden(row); err != nil {
		return false, err
	}

	t.settings.rules.Grow(&t.Table, g.columns)
	if g.isChanged {
		t.forgetLayouts()
	}
	for _, c := range g.conditions {
		t.report(c)
	}

	l, err := t.layoutFor(row)
	if err == nil {
		l.isLearned = true
	}
	return g.isChanged, err
}

func (g *growth) add(f connectapi.Field) error {
	const maxNameBytes = 255
	if len(f.Name) > maxNameBytes {
		return fmt.Errorf("the name of a field has more than %d bytes", maxNameBytes)
	}

	typ, own := table.TypeOf(f.Schema), g.columnsOf(g.columns, f.Name)
	if typ.Kind == table.Untyped && (len(own) > 0 || !g.settings.rules.HidesName(g.Name, f.Name)) {
		return nil
	}

	wanted := columnSchemaOf(typ)
	if len(own) == 0 {
		g.addColumn(f.Name, f.Name, wanted)
		if mayHaveDefault := f.Schema.HasDefault() || !f.Schema.Optional(); mayHaveDefault && g.HasEvents && len(g.Columns) > 0 {
			g.warn(table.CodeOlderRows, f.Name, "has the new column %s, which is null in its older rows. If they have a default "+
				"there, have Debezium take a snapshot of the table", f.Name)
		}
		return nil
	}

	for _, i := range own {
		if c := &g.columns[i].Schema; widensInPlace(c.Schema, join(c.Schema, wanted)) {
			g.retype(c, wanted)
			return nil
		}
	}
	return g.addOtherType(f.Name, &g.columns[own[0]].Schema, wanted)
}

// addOtherType makes room for values that a column can't get in place. One stray text in JSON does not turn all numbers
// into texts.
func (g *growth) addOtherType(field string, column *tablestream.Schema, wanted *connectapi.Schema) error {
	from, to := table.TypeOf(column.Schema), table.TypeOf(wanted)
	isStray := g.event.isInferred && !g.HasEvents && join(column.Schema, wanted) == textSchema
	needsOneColumn := g.isKey(field) || g.isInExpression(field)

	switch {
	case !isStray && g.canRebuild():
		g.retype(column, wanted)
	case needsOneColumn:
		return fmt.Errorf("its field %s has the type %s, but the key or a rule uses that column as %s", field, to, from)
	default:
		name := g.addColumn(field+"_"+strings.ReplaceAll(to.Kind.String(), " ", "_"), field, wanted)
		g.warn(CodeColumnSplit, field, "has the column %s as %s. Its values of the type %s are in the column %s",
			field, from, to, name)
	}
	return nil
}

// addLongInteger makes room for an integer that a column of doubles would round. Only such integers go into the new column.
func (g *growth) addLongInteger(f connectapi.Field) error {
	own, wanted := g.columnsOf(g.columns, f.Name), columnSchemaOf(table.TypeOf(f.Schema))
	switch {
	case table.TypeOf(wanted).Kind != table.Int64, exactColumn(g.columns, own, wanted) >= 0:
	case g.isInExpression(f.Name):
		return fmt.Errorf("its field %s has an integer that a float64 would round, and a rule uses that column as float64. "+
			"Take the column out of where and add", f.Name)
	case g.isKey(f.Name) && g.canRebuild():
		g.retype(&g.columns[own[0]].Schema, textSchema)
	case g.isKey(f.Name):
		return fmt.Errorf("its field %s has an integer that the table's key would round, since that is a float64", f.Name)
	default:
		name := g.addColumn(f.Name+"_int64", f.Name, wanted)
		g.warn(CodeColumnSplit, f.Name, "has the column %s as float64. The integers that this would round are in the column %s",
			f.Name, name)
	}
	return nil
}

// exactColumn returns the first of some columns that holds all integers of a type without rounding, or -1.
func exactColumn(columns []rules.Column, indexes []int, integers *connectapi.Schema) int {
	for _, i := range indexes {
		if has := columns[i].Schema.Schema; has.Type() != connectapi.TypeFloat64 && join(has, integers).Equal(has) {
			return i
		}
	}
	return -1
}

// isInExpression reports whether where, add or extract may read a field.
func (t *Table) isInExpression(field string) bool {
	for _, e := range t.rule.Extract {
		if strings.EqualFold(e.From, field) {
			return true
		}
	}
	for _, expression := range t.rule.Add {
		if strings.Contains(expression, field) {
			return true
		}
	}
	return strings.Contains(t.rule.Where, field)
}

func (g *growth) retype(column *tablestream.Schema, wanted *connectapi.Schema) {
	if joined := join(column.Schema, wanted); !joined.Equal(column.Schema) {
		column.Schema, g.isChanged = joined, true
	}
}

// addColumn adds a column for a field, and returns its name.
func (g *growth) addColumn(name, field string, schema *connectapi.Schema) string {
	for slices.ContainsFunc(g.columns, func(c rules.Column) bool { return c.Name == name }) {
		name += "_"
	}

	c := newColumn(name, schema)
	if name != field {
		c.FormerNames = []string{field}
	}
	g.columns, g.isChanged = append(g.columns, c), true
	return name
}

func (g *growth) warn(code, column, format string, args ...any) {
	g.conditions = append(g.conditions, g.conditionf(code, column, format, args...))
}

// conditionf returns a condition of data loss. Its text follows the name of the table.
func (t *Table) conditionf(code, column, format string, args ...any) connectapi.Condition {
	return connectapi.Condition{
		Code:     code,
		Subject:  connectapi.Subject{Table: t.Name.String(), Column: column},
		Severity: connectapi.SeverityDataLoss,
		Message:  "table " + t.Name.String() + " " + fmt.Sprintf(format, args...),
	}
}

// warnf reports a condition of data loss that many events may have.
func (t *Table) warnf(code, column, format string, args ...any) {
	t.reportSeldom(t.conditionf(code, column, format, args...))
}

// reportSeldom reports a condition at most once in a second.
func (t *Table) reportSeldom(c connectapi.Condition) {
	if key := [2]string{c.Code, c.Subject.Column}; time.Since(t.warnedAt[key]) >= time.Second {
		t.warnedAt[key] = time.Now()
		t.report(c)
	}
}

// checkHidden returns an obstacle if a hidden or listed column may have been renamed. Plain JSON often leaves members out, and so
// may the old row of an event. A missing member says nothing there, and a new one waits for an approval anyway.
func (g *growth) checkHidden(row *connectapi.Schema) error {
	t, e := g.Table, g.event
	if mayOmit := e.isInferred && (!t.HasEvents || e.op == table.Delete || row != e.row.Schema()); mayOmit {
		return nil
	}

	var names []string
	for _, f := range row.Fields() {
		names = append(names, f.Name)
	}
	digest := rules.Digest(names)
	if slices.Contains(t.FieldSets, digest) {
		return nil
	}

	accept := func() { t.FieldSets = append(t.FieldSets[max(len(t.FieldSets)+1-maxFieldSets, 0):], digest) }
	for i := t.firstField(); i < len(t.Columns); i++ {
		field := fieldOf(&t.Columns[i])
		isWatched := t.settings.rules.HidesByName(&t.Table, i) || t.HasEvents && t.settings.rules.Hides(&t.Table, i)
		if isWatched && !slices.Contains(names, field) {
			return obstaclef(accept, "it lacks the column %s, which a rule hides, and may have its values under another name. "+
				"Add that name to the rule if so, and resume the table", field)
		}
	}
	if t.HasEvents && len(t.rule.Columns) > 0 {
		if problem := g.checkNewFields(names); problem != nil {
			return &Obstacle{problem, accept}
		}
	}
	accept()
	return nil
}

// checkNewFields returns an error if a new field of an event may be a listed column that the event lacks.
func (g *growth) checkNewFields(names []string) error {
	t, set := g.Table, g.settings.rules
	for _, name := range names {
		isNew := len(t.columnsOf(t.Columns, name)) == 0 && len(t.columnsOf(g.columns, name)) > 0
		if !isNew || !set.HidesName(t.Name, name) {
			continue
		}

		for i := range t.Columns {
			if field := fieldOf(&t.Columns[i]); !slices.Contains(names, field) && !set.Withholds(&t.Table, i) {
				return fmt.Errorf("it lacks the listed column %s, and may have its values in %s. Correct the list in columns, "+
					"or resume the table to go on without those values", field, name)
			}
		}
	}
	return nil
}

// columnsOf returns the indexes of those of some columns that have the values of a field.
func (t *Table) columnsOf(columns []rules.Column, field string) (indexes []int) {
	for i := t.firstField(); i < len(columns); i++ {
		if fieldOf(&columns[i]) == field {
			indexes = append(indexes, i)
		}
	}
	return indexes
}
