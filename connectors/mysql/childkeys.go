package mysql

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/childkeys"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/wait"
)

// Where no mirror can be asked for the rows that a foreign key has changed, the task keeps a store of child keys (package
// childkeys). This file opens the store and has it follow DDL. childreads.go fills it, and childrows.go passes it the rows of the
// binlog and sends the effects of cascades.
//
// The store has the foreign keys at the stream's position, and not those that the server has now. Otherwise the task would delete
// the children of a row that was deleted before its foreign key existed.

// childKeysTopic is the [childkeys.Topic] of a task.
type childKeysTopic struct {
	task  *task
	route *connectapi.Route
}

func (c childKeysTopic) Add(key, value []byte) { c.task.out.Add(c.route, key, value) }

func (c childKeysTopic) Read(ctx context.Context) iter.Seq2[connectapi.Record, error] {
	return c.task.host.ReadTopic(ctx, c.route.Topic, false)
}

func (t *task) childKeysConfig() childkeys.Config {
	var folder string
	if parent := os.Getenv(pollspec.FolderVariable); parent != "" && t.replicas != nil { // the worker removes it with the pipeline
		folder = filepath.Join(parent, pollspec.FolderOf(t.settings.Prefix), "child-keys")
	}

	return childkeys.Config{
		Topic: childKeysTopic{t, &connectapi.Route{
			Topic:       t.settings.Prefix + config.ChildKeysSuffix,
			Key:         connectapi.BytesSchema,
			Value:       connectapi.OptionalBytesSchema,
			Raw:         true,
			TopicConfig: map[string]string{"partitions": "1", "cleanup.policy": "compact"},
		}},
		Position: &t.offset.ChildKeys,
		Secret:   string(t.settings.ReplicaSecret),
		Folder:   folder,
		Log:      t.log,
	}
}

// openChildKeys opens the store at the offset, unless it is open.
func (t *task) openChildKeys(ctx context.Context) (err error) {
	const pause, attempts = 500 * time.Millisecond, 60
	if t.childKeys != nil {
		return nil
	}
	if t.hadChildKeys && t.offset.Partial.Rows > 0 && strings.EqualFold(t.settings.Raw["transaction.boundary"], "connector") {
		// A reader of the topic would wait for the task's own transaction.
		return connectapi.Retry(errors.New("a transaction was interrupted, so the task has to begin it again"), 0)
	}
	defer t.status.ShowWork("reading the stored keys of child rows")()

	// The last records of a store that this task has closed may still be on their way to the topic.
	cfg := t.childKeysConfig()
	t.childKeys, err = childkeys.Open(ctx, cfg)
	for attempt := 1; errors.Is(err, childkeys.ErrLost) && t.hadChildKeys && attempt < attempts && wait.Sleep(ctx, pause); attempt++ {
		t.childKeys, err = childkeys.Open(ctx, cfg)
	}
	if errors.Is(err, childkeys.ErrLost) && ctx.Err() == nil {
		t.log.Warn("the keys of child rows are read from their tables again, since their topic lacks records")
		t.offset.ChildKeys = childkeys.Position{}
		t.childKeys, err = childkeys.Open(ctx, cfg)
	}
	if err != nil {
		return fmt.Errorf("reading the keys of child rows from topic %s%s: %w. To do without them, and without the rows that "+
			"foreign keys change, set %s=.*", t.settings.Prefix, config.ChildKeysSuffix, err, config.CascadesExcludeKey)
	}
	t.hadChildKeys = true
	return nil
}

// closeChildKeys closes the store, if it is open.
func (t *task) closeChildKeys() {
	if t.childKeys == nil {
		return
	}

	if err := t.childKeys.Close(); err != nil {
		t.log.Warn("the cache of child rows could not be closed, so it will be made again", "error", err)
	}
	t.childKeys = nil
}

// rollBackChildKeys is called after an error. If the store has a part of a transaction, the next stream opens it again.
func (t *task) rollBackChildKeys() {
	if t.childKeys != nil && t.childKeys.HasUncommitted() {
		t.childKeys.Checkpoint()
		t.closeChildKeys()
	}
}

// trackChildTables opens the store if it is needed, and adds the tables that it lacks. Their foreign keys may be ahead of the
// stream, so they are doubtful until the tables are read.
func (t *task) trackChildTables(ctx context.Context) error {
	isWanted := func(table *schema.Table) bool { return t.wantsCascadesInto(table.ID) }
	isTurnedOff := t.settings.CascadesExclude != "" && !slices.ContainsFunc(t.tables.Catalog.Tables(), isWanted)
	if !t.settings.KeepsChildKeys() || t.foreignKeys == nil || isTurnedOff {
		t.closeChildKeys()
		t.offset.ChildKeys = childkeys.Position{}
		return nil
	}
	if len(t.linkedTables) == 0 && t.offset.ChildKeys.Salt == "" {
		return nil
	}
	if err := t.openChildKeys(ctx); err != nil {
		return err
	}

	for _, table := range t.childKeys.Tables() {
		if t.settings.IgnoresCascadesInto(table.ID) {
			t.childKeys.Remove(table.ID)
		}
	}
	for id, keys := range t.foreignKeys {
		if len(keys) > 0 && t.childKeys.Table(id) == nil {
			t.childKeys.Doubt(t.childKeys.Add(id, linksOf(keys)))
		}
	}
	t.childKeys.Commit()
	return t.childKeys.Spill()
}

func linksOf(keys []schema.ForeignKey) (links []childkeys.Link) {
	for _, key := range keys {
		if key.ChangesRows() {
			key.IgnoresCase = false // the store asks the server, and statements do not tell
			links = append(links, childkeys.Link{ForeignKey: key})
		}
	}
	return links
}

// openChildKeysFor opens the store if a statement gives the first foreign key to a table that it needs.
func (s *sender) openChildKeysFor(ctx context.Context, statement *schema.Statement) error {
	addsLinks := len(linksOf(statement.AddedForeignKeys())) > 0
	if !addsLinks || !s.settings.KeepsChildKeys() || s.foreignKeys == nil || !slices.ContainsFunc(statement.Tables, s.wantsCascadesInto) {
		return nil
	}
	return s.openChildKeys(ctx)
}

func (t *task) wantsCascadesInto(id schema.TableID) bool {
	return t.settings.IsCaptured(id) && !t.settings.IgnoresCascadesInto(id)
}

// followChildTables changes the store as a statement has changed the tables, and reports whether it has.
func (s *sender) followChildTables(query binlog.Query, changes []schema.Change) (hasChanged bool) {
	if s.childKeys == nil {
		return false
	}

	version := s.childKeys.Version()
	s.applyToChildTables(query, changes)
	s.childKeys.Commit()
	return version != s.childKeys.Version()
}

func (t *task) isLinked(id schema.TableID) bool {
	return t.linkedTables[id] || t.childKeys != nil && t.childKeys.Knows(id)
}

func (s *sender) applyToChildTables(query binlog.Query, changes []schema.Change) {
	store, statement := s.childKeys, query.Statement
	if renamed := statement.RenamedColumns(); len(renamed) > 0 && !query.HasFailed {
		store.RenameColumns(statement.Tables[0], renamed)
	}
	for _, move := range statement.Moves() {
		if !move.IsCopy && !query.HasFailed {
			store.Rename(move.From, move.To)
		}
	}

	isExplained := map[schema.TableID]bool{}
	for _, change := range changes {
		isExplained[change.ID] = !change.IsForgotten && !statement.DropsRows
		switch {
		case change.IsForgotten:
		case change.Type == schema.Drop:
			store.Remove(change.ID)
		case change.Type == schema.Create:
			store.Remove(change.ID)
			if table := s.alterLinks(statement, change.Table); table != nil && !query.CopiesRows {
				store.SetLayout(table, s.layoutFor(change.Table, table.Links)) // it has no rows yet
			}
		default:
			s.alterChildTable(statement, change)
		}
	}

	for _, id := range statement.Tables {
		delete(s.unkeptChildren, id)
		hasDoneNothing := statement.IsConditionalCreate() && s.tables.Catalog.Table(id) != nil
		if table := store.Table(id); table != nil && !isExplained[id] && !hasDoneNothing {
			store.Doubt(table)
		}
	}
}

// alterChildTable removes the rows of a table from the store if they may have other texts after a statement.
func (s *sender) alterChildTable(statement *schema.Statement, change schema.Change) {
	definition := s.tables.Catalog.Table(change.ID)
	if definition == nil { // it has been renamed once more
		return
	}

	table := s.alterLinks(statement, definition)
	if table == nil || table.Layout == nil {
		return
	}
	isChanged := func(c childkeys.Column) bool {
		return c != keptColumn(definition, c.Name) || statement.OldName(c.Name) == ""
	}
	if slices.ContainsFunc(table.Layout.Columns, isChanged) || !table.Layout.HasKey(definition.Key) {
		s.childKeys.SetLayout(table, nil)
	}
}

// alterLinks adds and removes the foreign keys that a statement names. It returns nil if the store does not need the table.
func (s *sender) alterLinks(statement *schema.Statement, definition *schema.Table) *childkeys.Table {
	id, store := definition.ID, s.childKeys
	added, dropped := linksOf(statement.AddedForeignKeys()), statement.DroppedConstraints()
	for i, link := range added { // other engines accept the clause, and ignore it
		added[i].IsDoubtful = link.MayBeIgnored || definition.Engine != "" && definition.Engine != "innodb"
	}

	table := store.Table(id)
	if table == nil {
		if isNeeded := s.settings.IsCaptured(id) || store.Knows(id); !isNeeded || len(added) == 0 || s.settings.IgnoresCascadesInto(id) {
			return nil
		}
		return store.Add(id, added)
	}

	if len(added)+len(dropped) > 0 {
		table.DropLinks(dropped)
		table.Links = append(table.Links, added...)
		store.Save(table)
	}
	return store.Table(id)
}

// closingTask closes the store of child keys together with the driver.
type closingTask struct {
	*cdc.Driver
	task *task
}

// Close implements [connectapi.SourceTask].
func (c closingTask) Close(ctx context.Context) error {
	defer c.task.closeChildKeys()
	return c.Driver.Close(ctx)
}
