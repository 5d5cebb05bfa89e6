package mysql

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/history"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// definitions are the tables and databases at a position of the log, as far as the server's present ones show them.
type definitions struct {
	tables    []server.Definition
	databases map[string]string // their character sets
	locales   server.Locales

	// ancestries come from the schema history, since the server does not know what its tables were called.
	ancestries []schema.Ancestry

	// changed are the tables that have changed since that position. They are missing from tables.
	changed []schema.TableID

	// changedColumns are the names that the columns of those tables have now, or have lost since.
	changedColumns []string

	// denied are the tables of table streams whose definitions the user may not read.
	denied []schema.TableID

	// isComplete means that the log has no schema change at all since that position.
	isComplete bool
}

func (d *definitions) catalog(dialect schema.Dialect) *schema.Catalog {
	catalog := schema.NewCatalog(dialect)
	for name, charset := range d.databases {
		catalog.SetDatabase(name, charset)
	}
	for _, definition := range d.tables {
		catalog.Put(definition.Table)
	}
	catalog.PutAncestries(d.ancestries...)
	return catalog
}

// readDefinitions returns the definitions of the wanted tables at a position (I3).
func (t *task) readDefinitions(
	ctx context.Context, at binlog.Position, isWanted func(schema.TableID) bool,
) (d definitions, err error) {
	ids, err := t.conn.TablesAndSequences(isWanted)
	if err != nil {
		return d, err
	}
	if d.databases, err = t.conn.Databases(); err != nil {
		return d, err
	}
	if d.locales, err = t.conn.Locales(); err != nil {
		return d, err
	}

	t.estimateAhead(ids)
	for _, id := range t.conn.EachTable(ids, server.DefinitionQuery) {
		definition, err := t.conn.DefinitionOf(id)
		switch {
		case err == nil:
			d.tables = append(d.tables, definition)
		case server.IsMissing(err): // dropped just now
		case server.IsDenied(err) && t.replicas != nil && t.settings.IsCaptured(id):
			d.denied = append(d.denied, id)
		case server.IsDenied(err) && t.settings.NeedsDefinition(id):
			return d, fmt.Errorf("%w. Grants on columns are not enough. Run %s, or leave the table out",
				err, t.conn.Grant("SELECT", server.QuoteTable(id)))
		case server.IsTransient(err) || t.settings.NeedsDefinition(id):
			return d, err
		}
	}

	changes, err := t.conn.ChangesSince(ctx, at)
	d.isComplete = len(changes) == 0
	isChanged := func(table server.Definition) bool { return changes.Affect(table.Table.ID) }
	for _, table := range d.tables {
		if isChanged(table) {
			d.changedColumns = append(d.changedColumns, table.Table.ColumnNames()...)
		}
	}
	d.tables = slices.DeleteFunc(d.tables, isChanged)

	for _, statement := range changes {
		d.changedColumns = slices.AppendSeq(append(d.changedColumns, statement.DroppedColumns()...), maps.Keys(statement.RenamedColumns()))
		for _, id := range statement.Tables {
			if statement.MayChange(id) {
				d.changed = append(d.changed, id)
			}
		}
		if len(statement.Tables) == 0 {
			delete(d.databases, statement.Database)
		}
	}
	return d, err
}

// checkNewPatterns checks the hiding patterns that were added since the offset was stored. Their columns may be newer than the offset.
func (t *task) checkNewPatterns(ctx context.Context) error {
	all := t.settings.HidingPatterns()
	if slices.Equal(all, t.offset.CheckedPatterns) {
		return nil
	}

	// An offset that a user has set lists no patterns, but the history still knows the names that they have hidden.
	names := t.capturedNames(definitions{}, t.tables.Catalog)
	for _, a := range t.tables.Catalog.Ancestries() {
		columns := slices.AppendSeq(slices.Clone(a.Dropped), maps.Keys(a.Lineage.Columns))
		names = append(names, t.settings.RulesFor(schema.ToCDC(a.ID), columns, a.Lineage).Names()...)
	}

	if t.settings.CheckHidingPatterns(names, t.offset.CheckedPatterns) != nil {
		present, err := t.readDefinitions(ctx, t.offset.Position, t.settings.WantsDefinition)
		if err != nil {
			return err
		}
		names = append(names, t.capturedNames(present, present.catalog(t.conn.Dialect))...)
	}
	if err := t.settings.CheckHidingPatterns(names, t.offset.CheckedPatterns); err != nil {
		return err
	}

	t.offset.CheckedPatterns = all
	return nil
}

// checkHidingPatterns is for definitions that do not follow from the history, so that hidden columns may have been renamed unseen.
func (t *task) checkHidingPatterns(d definitions, catalog *schema.Catalog) error {
	return t.settings.CheckHidingPatterns(t.capturedNames(d, catalog), nil)
}

// capturedNames returns the names under which a pattern may hide the columns of a catalog, and those of the changed tables.
func (t *task) capturedNames(d definitions, catalog *schema.Catalog) []string {
	if !t.settings.HidesColumns() {
		return nil
	}

	var names []string
	tables := t.tables.WithCatalog(catalog)
	for _, table := range catalog.Tables() {
		if t.settings.IsCaptured(table.ID) {
			names = append(names, tables.RulesOf(table).Names()...)
		}
	}
	for _, id := range d.changed {
		if t.settings.IsCaptured(id) {
			names = append(names, t.settings.RulesFor(schema.ToCDC(id), d.changedColumns, catalog.Ancestry(id).Lineage).Names()...)
		}
	}
	return names
}

// useDefinitions replaces the catalog, and begins a new history with it.
func (t *task) useDefinitions(ctx context.Context, d definitions) error {
	catalog := d.catalog(t.conn.Dialect)
	if err := t.checkHidingPatterns(d, catalog); err != nil {
		return err
	}

	t.tables.Catalog = catalog
	for _, id := range d.changed {
		t.tables.NoteForgotten(id)
		t.doubtReplica(id)
	}
	return t.history.BeginChain(ctx, t.tables.Catalog)
}

// correctDefinition puts a definition into the catalog and the history, unless it is there already.
func (t *task) correctDefinition(table *schema.Table) {
	known := t.tables.Catalog.Table(table.ID)
	if table.Equal(known) && len(table.Indexes) == len(known.Indexes) && t.hasPartitionsOf(known, table) {
		return
	}

	t.tables.Catalog.Put(table)
	t.history.Add(&schema.Record{
		Database:   table.ID.Database,
		Changes:    []schema.Change{{Type: schema.Alter, ID: table.ID, Table: table}},
		Ancestries: t.tables.FollowCorrection(known, table),
	})
	t.defineReplica(table, nil)
}

// loadCatalog makes sure that the task has the definitions at the offset, and that its hiding patterns fit them.
func (t *task) loadCatalog(ctx context.Context) error {
	if err := t.readCatalog(ctx); err != nil {
		return err
	}
	return t.checkNewPatterns(ctx)
}

// readCatalog reads the definitions at the offset from the history, unless the task has them.
func (t *task) readCatalog(ctx context.Context) error {
	if t.tables.Catalog != nil {
		return nil
	}
	if t.offset.History == "" {
		index, err := t.history.ReadIndex(ctx, t.host, t.conn.Dialect)
		if err != nil {
			return err
		}
		if !index.IsTakeover(&t.offset) {
			return t.rebuildCatalog(ctx, index.Anchors)
		}
	}

	catalog, err := t.history.Load(ctx, t.host, t.conn, t.offset.History)
	if errors.Is(err, history.ErrLost) {
		return t.recoverCatalog(ctx)
	}
	if err != nil {
		return err
	}

	t.log.Info("schema history read", "topic", t.settings.HistoryTopic, "records", t.history.Length)
	t.tables.Catalog = catalog
	if t.offset.History == "" {
		return t.history.BeginChain(ctx, catalog)
	}
	return nil
}

// recoverCatalog replaces a lost history by the server's definitions. Tables that have changed since the offset stay
// unknown.
func (t *task) recoverCatalog(ctx context.Context) error {
	request, err := t.locateOffset(ctx)
	if err != nil {
		return err
	}
	captured, err := t.conn.Tables(t.settings.IsCaptured)
	if err != nil {
		return err
	}

	// The first version of the connector wrote no history as long as there were no tables.
	if !t.settings.RecoversHistory && len(captured) > 0 {
		return fmt.Errorf("the schema history topic %s %w, so old events could not be read. Restore the topic, "+
			"or make it again with snapshot.mode=recovery, or %s",
			t.settings.HistoryTopic, history.ErrLost, t.settings.NewSnapshotAdvice())
	}

	d, err := t.readDefinitions(ctx, request.From, t.settings.WantsDefinition)
	if err != nil {
		return err
	}
	if d.ancestries, err = t.earlierAncestries(ctx); err != nil {
		return err
	}
	t.log.Warn("the schema history is made again from the server's tables", "changed_since_offset", d.changed)
	return t.useDefinitions(ctx, d)
}

var (
	errChangedLater  = errors.New("a statement in the binlog has changed the table since")
	errUnknownSchema = errors.New("is not known")
)

// presentDefinition returns the server's definition of a table if that was already valid at a position, and else
// errChangedLater.
func (s *stream) presentDefinition(ctx context.Context, id schema.TableID, at binlog.Position) (*schema.Table, error) {
	definition, err := server.Holding(s.conn, id, s.conn.DefinitionOf)
	if err != nil {
		return nil, err
	}

	effect, err := s.effectAfter(ctx, id, at)
	if err != nil {
		return nil, err
	}
	if effect == server.Changed {
		return nil, errChangedLater
	}
	return definition.Table, nil
}

func (s *stream) effectAfter(ctx context.Context, id schema.TableID, at binlog.Position) (server.Effect, error) {
	defer s.status.ShowWork(fmt.Sprint("searching the binlog for changes of table ", id))()

	return s.lookahead.EffectAfter(ctx, id, at)
}

// definitionFor returns the definition under which the rows after a table map were written. It is the catalog's if that
// fits and the server does not contradict it, else the server's present one, else what the map itself says.
func (s *sender) definitionFor(
	ctx context.Context, id schema.TableID, m *replication.TableMapEvent,
) (*schema.Table, error) {
	charsetOf := func(collation uint64) string { return s.parser.Charsets[collation] }

	known, historyProblem := s.tables.Catalog.Table(id), "does not have it"
	if known != nil {
		err := known.Check(m, charsetOf)
		if err == nil {
			return s.verifyForRows(ctx, known, func(t *schema.Table) bool { return t.Check(m, charsetOf) == nil })
		}
		historyProblem = fmt.Sprintf("has %s, which does not fit: %v", known, err)
	}

	table, err := s.presentDefinition(ctx, id, s.commit.End)
	if server.IsTransient(err) {
		return nil, err
	}
	if err == nil {
		err = table.Check(m, charsetOf)
	}
	if server.IsDenied(err) {
		err = fmt.Errorf("%w (run %s)", err, s.conn.Grant("SELECT", server.QuoteTable(id)))
	}
	if err != nil {
		var isComplete bool
		table, isComplete = schema.FromTableMap(m, charsetOf, known)
		if !isComplete || s.conn.Dialect.IsMariaDB && isAmbiguous(table, known) {
			return nil, fmt.Errorf("the schema of table %s %w. The schema history %s. The server's present one "+
				"can't be used: %s. The binlog describes most tables if binlog_row_metadata is FULL. "+
				"The table can be left out with table.exclude.list, or the offset can be set after its last change",
				id, errUnknownSchema, historyProblem, err.Error())
		}
	}

	if !table.IsSequence {
		s.log.Warn("the definition of a table was taken from the server or from the binlog", "table", id.String(),
			"reason", "the schema history "+historyProblem)
	}
	s.replaceDefinition(table)
	if known == nil {
		s.warnIfUnseen(table)
	}
	return table, nil
}

// completeLabels copies the labels that older versions of MySQL cannot show from a table map, or warns if it has none.
func (s *sender) completeLabels(table *schema.Table, m *replication.TableMapEvent) *schema.Table {
	const showsLabelsSince = 90700 // the oldest version with which that is tested
	if s.conn.Dialect.IsMariaDB || s.conn.Dialect.Version >= showsLabelsSince {
		return table
	}

	const text = "if the ? in a label of ENUM or SET stands for a character such as an emoji, events lack that " +
		"character; set binlog_row_metadata=FULL on MySQL 8"
	hasFullMetadata := len(m.ColumnName) > 0
	for _, column := range table.Columns {
		if !hasFullMetadata && column.MayHaveLostLabels() {
			s.status.Warn(cdc.Warning{Subject: table.ID.String() + "." + column.Name, Message: text})
		}
	}

	corrected := table.WithLoggedLabels(m, func(collation uint64) string { return s.parser.Charsets[collation] })
	if corrected != table {
		s.replaceDefinition(corrected)
	}
	return corrected
}

// isAmbiguous reports whether a definition from a table map of MariaDB has a column that may be something else: a UUID
// or an address looks like BINARY there, and the end of a row's version like any other timestamp in the key.
func isAmbiguous(logged, known *schema.Table) bool {
	return slices.ContainsFunc(logged.Columns, func(c schema.Column) bool {
		if known != nil && known.Column(c.Name) >= 0 {
			return false
		}

		mayBeNative := c.Type == "binary" && (c.Length == 16 || c.Length == 4)
		mayBeRowEnd := c.Type == "timestamp" && c.Scale == 6 && slices.Contains(logged.Key, c.Name)
		return mayBeNative || mayBeRowEnd
	})
}

// earlierAncestries returns the ancestries in all chains of the history, oldest first. With them, a renamed table keeps
// its masks when the offset is moved or reset.
func (t *task) earlierAncestries(ctx context.Context) (ancestries []schema.Ancestry, err error) {
	if !t.settings.HidesColumns() {
		return nil, nil
	}

	err = t.history.Visit(ctx, t.host, func(_, _ string, value []byte) error {
		if !bytes.Contains(value, []byte(`"penstockAncestries"`)) {
			return nil
		}

		record, err := t.conn.Dialect.ParseRecord(value)
		if err == nil && record.Server == t.settings.Prefix {
			ancestries = append(ancestries, record.Ancestries...)
		}
		return err
	})
	return ancestries, err
}
