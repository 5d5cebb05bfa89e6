package mysql

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/childkeys"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// The store of child keys must have a table exactly as it is at the stream's position. So the task follows the binlog to its end,
// opens a view, follows the binlog up to that view, and then reads the keys while the stream waits. A consistent snapshot
// does the same with its own view. Until a table is read, each cascade into it is missed.

// childReads is the state of those steps.
type childReads struct {
	phase   readPhase
	until   binlog.Position // that the stream has to reach in this phase
	view    *view           // while awaitingView
	retryAt time.Time
}

type readPhase int

const (
	noReads      readPhase = iota
	readsDue               // at retryAt
	awaitingEnd            // of the binlog
	awaitingView           // its position
	passingView            // the changes that the view may contain, on MySQL
)

// request has the store compared with the server's foreign keys, and the tables that it lacks read. The last of the steps that
// are under way does that too.
func (r *childReads) request() {
	if r.phase == noReads {
		r.phase = readsDue
	}
}

func (r *childReads) close() {
	if r.view != nil {
		r.view.close()
		r.view = nil
	}
}

// isUnderWay reports whether a barrier should wait. A single run would otherwise end before it has read the tables.
func (r *childReads) isUnderWay() bool {
	return r.phase > readsDue || r.phase == readsDue && time.Now().After(r.retryAt)
}

// stepChildReads is called between two transactions, and takes all steps that are due.
func (s *stream) stepChildReads(ctx context.Context) (err error) {
	r := &s.childReads
	if s.childKeys == nil {
		r.close()
		r.phase = noReads
	}

	for err == nil && r.isUnderWay() && (r.phase == readsDue || s.scanner.HasReached(r.until)) {
		switch r.phase {
		case readsDue:
			r.phase = awaitingEnd
			r.until, err = s.conn.LogEnd()
		case awaitingEnd:
			err = s.openChildView(ctx)
		case awaitingView:
			err = s.readChildView(ctx)
		default:
			s.passChildView()
		}
	}
	return err
}

func (s *stream) openChildView(ctx context.Context) error {
	const attempts = 10
	r := &s.childReads
	if !s.areChildTablesOutdated() {
		r.phase = noReads
		return nil
	}

	reader, err := s.conn.Another(ctx)
	if err != nil {
		return err
	}
	r.view = &view{readers: []*server.Conn{reader}}
	for attempt := 1; attempt == 1 || attempt <= attempts && r.view.latest != r.view.position; attempt++ {
		if err := s.beginView(ctx, r.view); err != nil {
			return err
		}
	}
	r.phase, r.until = awaitingView, r.view.position
	return nil
}

func (s *stream) readChildView(ctx context.Context) error {
	r := &s.childReads
	defer r.close()

	r.phase, r.until = passingView, r.view.latest
	if err := s.out.Flush(ctx); err != nil {
		return err
	}
	return s.readChildTables(ctx, r.view)
}

func (s *stream) passChildView() {
	const pause = time.Second
	for _, table := range s.childKeys.Tables() {
		if table.Layout != nil && table.Layout.IsAhead {
			table.Layout.IsAhead = false
			s.childKeys.SaveLayout(table)
		}
	}
	s.childKeys.Commit()

	s.childReads.phase = noReads
	if s.areChildTablesOutdated() { // a statement after the view has changed one
		s.childReads.phase, s.childReads.retryAt = readsDue, time.Now().Add(pause)
	}
}

// resumeChildReads is called at the start of a stream. It begins the steps anew.
func (t *task) resumeChildReads() {
	if t.childKeys == nil {
		return
	}

	for _, table := range t.childKeys.Tables() {
		if table.Layout != nil && table.Layout.IsAhead { // it is not known how far
			t.childKeys.SetLayout(table, nil)
		}
	}
	t.childKeys.Commit()
	t.childReads.close()
	t.childReads = childReads{phase: readsDue}
}

// areChildTablesOutdated reports whether the store lacks something that the server's foreign keys need.
func (t *task) areChildTablesOutdated() bool {
	return slices.ContainsFunc(t.childKeys.Tables(), func(table *childkeys.Table) bool {
		definition := t.tables.Catalog.Table(table.ID)
		switch {
		case slices.Contains(t.deniedTables, table.ID): // it keeps what the binlog has told
			return false
		case !reflect.DeepEqual(table.Links, linksOf(t.foreignKeys[table.ID])):
			return true
		case t.unkeptChildren[table.ID]:
			return false
		case definition == nil: // it is not captured
			return table.Layout == nil
		}

		wanted := t.layoutFor(definition, table.Links)
		return wanted != nil && !table.Layout.Covers(wanted)
	})
}

// readChildTables gives the store the server's foreign keys, and reads the tables that it lacks. The view is at the offset. It
// leaves out the tables that a later statement has changed.
func (t *task) readChildTables(ctx context.Context, v *view) error {
	later, err := t.conn.ChangesSince(ctx, v.position)
	if err != nil {
		return err
	}

	var settled []*childkeys.Table
	for _, table := range t.childKeys.Tables() {
		links := linksOf(t.foreignKeys[table.ID])
		isParentChanged := func(link childkeys.Link) bool { return later.Affect(link.Parent) }
		isChanged := later.Affect(table.ID) || slices.ContainsFunc(slices.Concat(table.Links, links), isParentChanged)
		if isChanged || slices.Contains(t.deniedTables, table.ID) {
			continue
		}

		if !reflect.DeepEqual(table.Links, links) {
			table.Links = links
			t.childKeys.Save(table)
		}
		if len(links) > 0 {
			settled = append(settled, table)
		}
	}
	t.childKeys.Commit()

	for _, table := range settled {
		switch err := t.readChildTable(ctx, v, table); {
		case err == nil:
		case server.IsTransient(err) || ctx.Err() != nil:
			return err
		case t.replicas != nil && server.Code(err) != 0:
			t.log.Warn("the keys of a child table can't be read, so each cascade into it leads to a resync",
				"table", table.ID.String(), "code", server.Code(err))
			t.unkeptChildren[table.ID] = true
		default:
			return fmt.Errorf("reading the keys of table %s: %w. %s", table.ID, err, config.CascadesAdvice(table.ID))
		}
		t.childKeys.Commit()
	}
	return t.childKeys.Spill()
}

func (t *task) readChildTable(ctx context.Context, v *view, table *childkeys.Table) error {
	reader := v.readers[0]
	defer context.AfterFunc(ctx, reader.Abort)()

	definition := t.tables.Catalog.Table(table.ID)
	if definition == nil {
		present, err := t.conn.DefinitionOf(table.ID)
		if err != nil {
			return ignoreOutdatedView(err)
		}
		definition = present.Table
	}
	layout := t.layoutFor(definition, table.Links)
	if t.unkeptChildren[table.ID] = layout == nil; layout == nil || table.Layout.Covers(layout) {
		return nil
	}

	defer t.status.ShowWork(fmt.Sprint("reading the keys of table ", table.ID))()

	layout.IsAhead = v.latest != v.position
	t.childKeys.SetLayout(table, layout)
	if err := t.readChildRows(ctx, reader, definition, table); err != nil {
		t.childKeys.SetLayout(table, nil)
		return ignoreOutdatedView(err)
	}
	t.childKeys.SaveLayout(table)
	t.log.Info("the keys of a child table were read", "table", table.ID.String(), "rows", layout.Rows)
	return nil
}

// ignoreOutdatedView returns nil for the error about a table that has changed after a view began. The next view has it.
func ignoreOutdatedView(err error) error {
	if code := server.Code(err); server.IsMissing(err) || code == mysql.ER_TABLE_DEF_CHANGED || code == mysql.ER_BAD_FIELD_ERROR {
		return nil
	}
	return err
}

func (t *task) readChildRows(ctx context.Context, reader *server.Conn, definition *schema.Table, table *childkeys.Table) error {
	const chunkRows = 200_000
	columns, err := values.NewKeyColumns(definition, table.Layout.Names(), t.conn.Dialect.IsMariaDB)
	if err != nil {
		return err
	}
	chunker, err := server.NewChunker(t.conn, definition, definition.Key, "")
	if err != nil {
		return err
	}
	add := func(texts [][]byte, _ *sourcedb.Row) error {
		t.childKeys.Change(table, nil, texts)
		table.Layout.Rows++
		if err := t.childKeys.Spill(); err != nil {
			return err
		}
		return t.out.FlushIfFull(ctx)
	}

	// An ALTER TABLE that waits for the view would make all writers wait, so the table is released after each chunk.
	if err := reader.Exec("SAVEPOINT no_child_tables"); err != nil {
		return err
	}
	for keys := (server.Range{}); ; keys = (server.Range{After: keys.Last}) {
		if chunker.HasKey() {
			keys.Last, err = chunker.NextBound(t.conn, keys, chunkRows)
		}
		if err == nil {
			err = columns.Select(reader.Client, chunker.Select(columns.SelectList(), keys), nil, add)
		}
		if err == nil || server.Code(err) != 0 {
			err = cmp.Or(err, reader.Exec("ROLLBACK TO SAVEPOINT no_child_tables"))
		}
		if err != nil || keys.Last == nil {
			return err
		}
	}
}

// readChildTablesIn is called with the view of a consistent snapshot, before its rows are read.
func (t *task) readChildTablesIn(ctx context.Context, v *view) (err error) {
	if len(v.readers) == 0 || !t.settings.Streams || !t.settings.KeepsChildKeys() {
		return nil
	}
	defer t.rollBackChildKeys()

	if err := t.readForeignKeys(); err != nil {
		return err
	}
	if err := t.trackChildTables(ctx); err != nil || t.childKeys == nil {
		return err
	}

	// Consumers get the rows of this very view, so the store is not ahead of them, whatever changes the view has.
	t.resumeChildReads()
	return t.readChildTables(ctx, &view{readers: v.readers, position: v.position, latest: v.position})
}

// layoutFor returns what the store has to keep of a table with some links. It returns nil if the table has no key, or if a
// column of the key or of a link has no key texts.
func (t *task) layoutFor(definition *schema.Table, links []childkeys.Link) *childkeys.Layout {
	var columns []childkeys.Column
	keep := func(names []string) (hasAll bool) {
		hasAll = true
		for _, name := range names {
			if c := keptColumn(definition, name); c.Type == "" {
				hasAll = false
			} else if !slices.Contains(columns, c) {
				columns = append(columns, c)
			}
		}
		return hasAll
	}

	isUsable := len(definition.Key) > 0 && keep(definition.Key)
	for _, link := range links {
		isUsable = isUsable && keep(link.Columns)
	}
	if !isUsable {
		return nil
	}

	for _, child := range t.childKeys.ChildrenOf(definition.ID) {
		keep(child.ParentColumns)
	}
	if !keep(t.keyOfEvents(definition)) && t.replicas == nil { // a pipeline resyncs a table whose old keys are unavailable
		return nil
	}
	return childkeys.NewLayout(columns, len(definition.Key), links)
}

// keyOfEvents returns the columns by which consumers know the rows of a table. A rule or message.key.columns may choose them.
func (t *task) keyOfEvents(definition *schema.Table) []string {
	switch {
	case !t.settings.IsCaptured(definition.ID):
		return nil
	case t.replicas != nil:
		names, _ := t.replicas.KeyOf(schema.ToCDC(definition.ID))
		return names
	}
	return t.tables.RulesOf(definition).Key(definition.Key)
}

// keptColumn describes a column for the store. Its type is empty if the table lacks it, or if it has no key texts.
func keptColumn(definition *schema.Table, name string) (c childkeys.Column) {
	if i := definition.Column(name); i >= 0 {
		c.Name = strings.ToLower(definition.Columns[i].Name)
		c.Type, c.Charset = values.KeyTypeOf(&definition.Columns[i])
	}
	return c
}
