package mysql

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/childkeys"
	"github.com/penstockio/penstock/connectors/mysql/internal/conditions"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// The changes of a cascade follow the rows event of their parents, as further rows of that event. A delete has only the columns
// that the store keeps. An updated row is read from its table, which may be ahead of the stream. A row that has changed since
// comes again later, so consumers end with the right values.

// linkedRows reads the columns of a table map that the store keeps, or that a foreign key refers to.
type linkedRows struct {
	version int               // of the store
	table   *childkeys.Table  // nil unless the store keeps the rows
	names   []string          // those of the table's layout come first
	reader  *values.KeyReader // nil if the rows are not needed, or can't be read
	problem error

	isParent bool
}

func (s *sender) linkedRowsOf(ctx context.Context, mapped *mappedTable) *linkedRows {
	if mapped.linked != nil && mapped.linked.version == s.childKeys.Version() {
		return mapped.linked
	}

	children := s.childKeys.ChildrenOf(mapped.id)
	l := &linkedRows{version: s.childKeys.Version(), isParent: len(children) > 0}
	if table := s.childKeys.Table(mapped.id); table != nil && table.Layout != nil {
		l.table, l.names = table, table.Layout.Names()
	}
	if mapped.linked = l; l.table != nil || l.isParent {
		l.problem = s.prepareLinkedRows(ctx, mapped, children)
	}
	return l
}

func (s *sender) prepareLinkedRows(ctx context.Context, mapped *mappedTable, children []childkeys.Child) error {
	m, err := values.DecodeTableMap(mapped.raw, s.conn.Dialect.IsMariaDB)
	if err != nil {
		return err
	}

	charsetOf := func(collation uint64) string { return s.parser.Charsets[collation] }
	definition := s.tables.Catalog.Table(mapped.id)
	if definition == nil || definition.Check(m, charsetOf) != nil {
		if definition, err = s.presentDefinition(ctx, mapped.id, s.commit.End); err != nil {
			return err
		}
		if err := definition.Check(m, charsetOf); err != nil {
			return err
		}
	}

	l := mapped.linked
	if l.table != nil {
		isChanged := func(c childkeys.Column) bool { return c != keptColumn(definition, c.Name) }
		if slices.ContainsFunc(l.table.Layout.Columns, isChanged) {
			return errors.New("a statement that is not in the binlog has changed its columns")
		}
	}
	for _, child := range children {
		for _, name := range child.ParentColumns {
			if c := keptColumn(definition, name); c.Type != "" && !slices.Contains(l.names, c.Name) {
				l.names = append(l.names, c.Name)
			}
		}
	}
	if len(l.names) == 0 {
		return errors.New("it lacks the columns that its children refer to")
	}

	columns, err := values.NewKeyColumns(definition, l.names, s.conn.Dialect.IsMariaDB)
	if err == nil {
		l.reader, err = columns.NewReader(m)
	}
	return err
}

// trackRows passes a rows event to the store of child keys, and sends what the event has caused.
func (s *sender) trackRows(ctx context.Context, index int, e *binlog.Event) error {
	mapped := s.tableMaps[e.TableNumber()]
	if s.childKeys == nil || mapped == nil || s.content.IsRolledBack(index) {
		return nil
	}
	l := s.linkedRowsOf(ctx, mapped)
	if server.IsTransient(l.problem) || l.table == nil && !l.isParent {
		return errors.Join(l.problem, ctx.Err())
	}

	rows, err := e.Rows() // its kind is known even if it is malformed
	cascades := l.isParent && rows.Kind != values.Insert && e.ChecksForeignKeys()
	if err = errors.Join(l.problem, err); err == nil && l.table != nil {
		err = l.reader.Read(rows, func(before, after [][]byte) error {
			s.childKeys.Change(l.table, l.keptPartOf(before), l.keptPartOf(after))
			return nil
		})
	}

	c := &cascadeSender{sender: s, ctx: ctx, event: index, row: len(rows.Data)} // the event has fewer rows than bytes
	if err == nil && cascades {
		var failure error
		err = l.reader.Read(rows, func(before, after [][]byte) error {
			if before != nil {
				failure = s.childKeys.Cascade(childkeys.Change{Table: mapped.id, Columns: l.names, Before: before, After: cloneTexts(after)}, c)
			}
			return failure
		})
		if failure == nil {
			failure = c.sendUpdates()
		}
		if failure != nil {
			return failure
		}
	}

	if err != nil {
		s.status.Warn(cdc.Warning{Subject: mapped.id.String(), Message: "the keys of its changed rows can't be read"}, "error", err)
		s.forgetChildRows(mapped.id)
		if cascades {
			if err := s.childKeys.Miss(mapped.id, rows.Kind == values.Delete, c); err != nil {
				return err
			}
		}
	}
	if err := s.childKeys.Spill(); err != nil || !s.out.IsFull() {
		return err
	}
	return s.out.Flush(ctx)
}

func (l *linkedRows) keptPartOf(texts [][]byte) childkeys.Row {
	if texts == nil {
		return nil
	}
	return texts[:len(l.table.Layout.Columns)]
}

func cloneTexts(texts [][]byte) [][]byte {
	cloned := slices.Clone(texts)
	for i, text := range texts {
		cloned[i] = bytes.Clone(text)
	}
	return cloned
}

// forgetChildRows has a table read again, if the store has its rows.
func (t *task) forgetChildRows(id schema.TableID) {
	if table := t.childKeys.Table(id); table != nil && table.Layout != nil {
		t.childKeys.SetLayout(table, nil)
		t.childReads.request()
	}
}

// forgetAllChildRows is called when changes of unknown tables are skipped.
func (t *task) forgetAllChildRows() {
	if t.childKeys != nil {
		for _, table := range t.childKeys.Tables() {
			t.forgetChildRows(table.ID)
		}
	}
}

// trackStatement tells the store of child keys of a TRUNCATE, or of a statement that was logged in the place of its rows.
func (s *sender) trackStatement(ctx context.Context, index int, query binlog.Query) error {
	if s.childKeys == nil {
		return nil
	}

	c := &cascadeSender{sender: s, ctx: ctx, event: index}
	for _, id := range query.Tables {
		switch table := s.childKeys.Table(id); {
		case query.Kind == schema.RowChange:
			s.forgetChildRows(id)
			if err := errors.Join(s.childKeys.Miss(id, true, c), s.childKeys.Miss(id, false, c)); err != nil {
				return err
			}
		case query.Kind != schema.Truncate || table == nil:
		case query.UsesTemporaryTable || query.HasFailed:
			s.forgetChildRows(id)
		default:
			s.childKeys.Truncate(table)
		}
	}
	return nil
}

// cascadeSender implements [childkeys.Effects] for one rows event.
type cascadeSender struct {
	*sender
	ctx        context.Context
	event, row int // the place of the next change

	updates  []childUpdate // that wait to be read
	isMissed map[*childkeys.Table]bool
	areEqual map[comparedTexts]bool // what the server has answered
}

type comparedTexts struct {
	table        *childkeys.Table
	column, a, b string
}

// childUpdate is a row that a cascade has changed.
type childUpdate struct {
	table         *childkeys.Table
	layout        *childkeys.Layout
	before, after childkeys.Row
	present       *sourcedb.Row // nil if the table no longer has the row
}

func (u *childUpdate) key() childkeys.Row { return u.after[:u.layout.KeySize] }

// captureOf returns nil if the changes of a table are not sent.
func (c *cascadeSender) captureOf(table *childkeys.Table, layout *childkeys.Layout) (*captures.Capture, error) {
	if !c.wantsRows || !c.settings.IsCaptured(table.ID) || c.replicas != nil && !c.replicas.Wants(c.replicaName(table.ID), 0) {
		return nil, nil
	}

	definition := c.tables.Catalog.Table(table.ID)
	if definition == nil {
		return nil, c.Missed(table)
	}
	capture, err := c.tables.CaptureOf(definition)
	if err != nil {
		return nil, c.skipRows(table.ID, err)
	}

	// A delete must not name another row. The user may have chosen another key since the table was read.
	if c.replicas == nil && !layout.HasColumns(capture.Events.KeyNames) {
		return nil, c.Missed(table)
	}
	return capture, nil
}

// skipRows handles an error about the changed rows of one table, as one about rows in the binlog would be.
func (c *cascadeSender) skipRows(id schema.TableID, err error) error {
	switch {
	case server.IsTransient(err) || c.ctx.Err() != nil, c.replicas == nil && connectapi.KindOf(err) == connectapi.Config:
		return err
	case c.replicas != nil:
		c.placeChange(c.event, c.row)
		c.skipReplicaRows(id, err)
		return nil
	}
	return c.skipOrFail(c.origin.position, fmt.Errorf("a foreign key has changed rows of table %s: %w. %s", id, err, config.CascadesAdvice(id)))
}

// Changed implements [childkeys.Effects].
func (c *cascadeSender) Changed(table *childkeys.Table, before, after childkeys.Row) error {
	const maxUpdates = 500
	if after == nil {
		capture, err := c.captureOf(table, table.Layout)
		if err != nil {
			return err
		}
		return c.send(capture, table.Layout, before, nil)
	}

	if c.updates = append(c.updates, childUpdate{table: table, layout: table.Layout, before: before, after: after}); len(c.updates) < maxUpdates {
		return nil
	}
	return c.sendUpdates()
}

// send adds a change, unless capture is nil. It takes a place in either case, so that the places are the same after a restart.
func (c *cascadeSender) send(capture *captures.Capture, layout *childkeys.Layout, before childkeys.Row, after *sourcedb.Row) error {
	row := c.row
	c.row++

	if capture != nil && !c.sent.Covers(c.event, row) {
		old, err := capture.Values.RowOfKeyTexts(layout.Names(), before)
		if err != nil {
			return c.skipRows(capture.Definition.ID, err)
		}

		c.origin.table = capture.Definition.ID
		c.sourceData = c.source.appendFromRow(c.source.appendBeforeRow(c.sourceData[:0], &c.origin), &c.origin, row)
		c.placeChange(c.event, row)
		c.out.AddChange(&sourcedb.Change{
			Table:           capture.Events,
			Operation:       cdc.OperationOf(old, after),
			Before:          old,
			After:           after,
			Source:          c.sourceData,
			IsBeforePartial: true,
		})
		c.noteSent(c.event, c.row)
	}

	if c.out.IsFull() {
		return c.out.Flush(c.ctx)
	}
	return nil
}

// sendUpdates reads and sends the rows that wait.
func (c *cascadeSender) sendUpdates() error {
	for len(c.updates) > 0 {
		var ofTable, others []childUpdate
		for _, u := range c.updates {
			if u.layout == c.updates[0].layout {
				ofTable = append(ofTable, u)
			} else {
				others = append(others, u)
			}
		}

		c.updates = others
		if err := c.sendUpdatesOfTable(ofTable); err != nil {
			return err
		}
	}
	return nil
}

func (c *cascadeSender) sendUpdatesOfTable(updates []childUpdate) error {
	capture, err := c.captureOf(updates[0].table, updates[0].layout)
	if capture != nil {
		err = c.readUpdates(capture, updates)
	}
	if err != nil {
		return err
	}

	for _, u := range updates {
		sent := capture
		if capture != nil && u.present == nil && !c.hasNewKey(capture.Definition, u) { // the change that has removed the row follows
			sent = nil
		}
		if err := c.send(sent, u.layout, u.before, u.present); err != nil {
			return err
		}
	}
	return nil
}

func (c *cascadeSender) hasNewKey(definition *schema.Table, u childUpdate) bool {
	key := slices.Concat(definition.Key, c.keyOfEvents(definition))
	for i, column := range u.layout.Columns {
		isInKey := slices.ContainsFunc(key, func(name string) bool { return strings.EqualFold(name, column.Name) })
		if isInKey && !bytes.Equal(u.before[i], u.after[i]) {
			return true
		}
	}
	return false
}

// readUpdates sets the present rows. If the table has been altered since the transaction, it is sent again instead. Even a query
// that has succeeded may then have read other columns than those that had the names, such as a hidden one.
func (c *cascadeSender) readUpdates(capture *captures.Capture, updates []childUpdate) error {
	id := capture.Definition.ID
	present, err := c.selectUpdated(capture, updates)
	if server.IsTransient(err) {
		return err
	}

	switch effect, searchErr := c.effectAfter(c.ctx, id, c.commit.End); {
	case searchErr != nil:
		return searchErr
	case effect == server.Changed:
		c.resend(capture.Definition, "a foreign key has changed rows that can't be read, since the table has been altered")
		return nil
	case server.IsDenied(err):
		return c.skipRows(id, fmt.Errorf("the user may not read them. Run %s", c.conn.Grant("SELECT", server.QuoteTable(id))))
	case server.Code(err) != 0: // the server's text may quote the key, which may be masked
		return c.skipRows(id, fmt.Errorf("the server has responded to their query with error %d", server.Code(err)))
	case err != nil:
		return c.skipRows(id, err)
	}

	for i := range updates {
		updates[i].present = present[tablescan.TupleOf(updates[i].key()...)]
	}
	return nil
}

func (c *cascadeSender) selectUpdated(capture *captures.Capture, updates []childUpdate) (map[tablescan.Tuple]*sourcedb.Row, error) {
	layout := updates[0].layout
	key, err := values.NewKeyColumns(capture.Definition, layout.Names()[:layout.KeySize], c.conn.Dialect.IsMariaDB)
	if err != nil {
		return nil, err
	}
	lockClause, err := c.awaitCommit()
	if err != nil {
		return nil, err
	}

	var conditions []string
	for _, u := range updates {
		conditions = append(conditions, key.Condition(u.key()))
	}
	from := " FROM " + server.QuoteTable(capture.Definition.ID) + " WHERE " + strings.Join(conditions, " OR ") + lockClause

	present := map[tablescan.Tuple]*sourcedb.Row{}
	add := func(key [][]byte, row *sourcedb.Row) error {
		present[tablescan.TupleOf(key...)] = &sourcedb.Row{Data: slices.Clone(row.Data), Ends: slices.Clone(row.Ends), Originals: slices.Clone(row.Originals)}
		return nil
	}
	needs := queryNeeds{utc: key.HasType("timestamp"), invalidDates: key.HasType("date", "datetime")}
	return present, needs.run(c.conn, capture.Values, func(columns string) error {
		return key.Select(c.conn.Client, "SELECT "+columns+", "+key.SelectList()+from, capture.Values, add)
	})
}

// resend has the present rows of a table sent again.
func (c *cascadeSender) resend(definition *schema.Table, cause string) {
	id := schema.ToCDC(definition.ID)
	job := sourcedb.Job{Table: id, SignalID: sourcedb.SchemaChangeSignal}
	switch {
	case c.replicas != nil:
		c.placeChange(c.event, c.row)
		c.replicas.Rewrite(id, 0, cause)
	case c.settings.IsOutbox(id):
	case c.settings.ResendsAfterDDL(id, c.settings.ReadsRows) && !c.settings.HasOverride(definition.ID):
		c.offset.IncrementalJobs = c.offset.IncrementalJobs.Add(job)
	default:
		c.askForSnapshot(definition, cause)
	}
}

// Missed implements [childkeys.Effects].
func (c *cascadeSender) Missed(table *childkeys.Table) error {
	if c.isMissed[table] {
		return nil
	}
	if c.isMissed == nil {
		c.isMissed = map[*childkeys.Table]bool{}
	}
	c.isMissed[table] = true

	definition := c.tables.Catalog.Table(table.ID)
	lacksKey := c.unkeptChildren[table.ID] || definition != nil && c.layoutFor(definition, table.Links) == nil
	if !lacksKey {
		c.childReads.request()
	}

	id := c.replicaName(table.ID)
	isUnread := slices.ContainsFunc(c.offset.ConsistentJobs, func(job sourcedb.Job) bool { return job.Table == id && job.Rows == 0 })
	switch {
	case !c.wantsRows:
	case c.replicas != nil:
		c.placeChange(c.event, c.row)
		c.replicas.Rewrite(id, 0, "a foreign key may have changed rows that the binlog does not have")
	case lacksKey && !c.hasUsableKeyByNow(table):
		return connectapi.ConfigErrorf(config.CascadesExcludeKey, "a foreign key may have changed rows of table %s. %s",
			table.ID, config.KeylessChildAdvice(table.ID))
	case c.settings.IsCaptured(table.ID) && !isUnread:
		c.status.ShowWrongRows(conditions.CascadeMissed, id, relational.Rebuild,
			"a foreign key may have changed its rows while the connector did not have their keys")
	}
	return nil
}

// hasUsableKeyByNow reports whether the server's table has a key. The user may have added one, as the error advises.
func (c *cascadeSender) hasUsableKeyByNow(table *childkeys.Table) bool {
	present, err := c.conn.DefinitionOf(table.ID)
	return err == nil && c.layoutFor(present.Table, table.Links) != nil
}

// AreEqual implements [childkeys.Effects].
func (c *cascadeSender) AreEqual(table *childkeys.Table, column childkeys.Column, a, b []byte) (bool, error) {
	const maxAnswers = 10_000
	texts := comparedTexts{table, column.Name, string(a), string(b)}
	if areEqual, isKnown := c.areEqual[texts]; isKnown {
		return areEqual, nil
	}

	areEqual, err := c.conn.AreEqualIn(table.ID, column.Name, column.Charset, a, b)
	if server.IsTransient(err) {
		return false, err
	} else if err != nil {
		return false, childkeys.ErrUnknown
	}

	if c.areEqual == nil || len(c.areEqual) == maxAnswers {
		c.areEqual = map[comparedTexts]bool{}
	}
	c.areEqual[texts] = areEqual
	return areEqual, nil
}
