package searchtarget

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
)

// Options bound the bulk requests of a target, and choose its types.
type Options struct {
	BulkItems int
	BulkBytes int // a request ends with the document that reaches it
	InFlight  int

	HasFullSchema bool // see [Target.Customize]
}

// Target keeps replicas in a cluster.
type Target struct {
	client  *cluster.Client
	options Options

	isSlowed sync.Map // of bool, by alias; see paceRefreshes
	fences   sync.Map // of fence, by the name of a table
}

// The engine finds these interfaces at run time, so it would silently do without one whose methods no longer match.
var _ interface {
	replica.Loader
	replica.Scanner
	replica.ScopeScanner
	replica.RangeScanner
	replica.Customizer
	replica.Rebuilder
	replica.Adopter
	replica.RowChecker
	replica.Remover
} = (*Target)(nil)

// New returns a target, which closes the client with itself.
func New(client *cluster.Client, options Options) *Target {
	return &Target{client: client, options: options}
}

// Traits says that nothing is atomic.
func (*Target) Traits() replica.Traits {
	return replica.Traits{
		MaxNameBytes: maxTableBytes,
		FillsColumns: true,
		HasScopes:    true,
		Concurrency:  16,
		Stamping:     replica.StampsMarkedRows,
	}
}

// TableName returns the name of a table's alias.
func (*Target) TableName(source replica.Name) replica.Name {
	name := strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.IsControl(r) || strings.ContainsRune(`\/*?"<>|,#:+%`, r) {
			return '_'
		}
		return unicode.ToLower(r)
	}, source.Table)

	name = strings.ReplaceAll(strings.TrimLeft(name, "-_."), infix, "_replica-")
	return replica.Name{Table: cmp.Or(name, "table")}
}

// internalFields are those that some servers use beside the ones of [document.IsReserved].
var internalFields = []string{
	"_type", "_size", "_primary_term", "_tombstone", "_recovery_source", "_inference_fields", "__soft_deletes",
}

// ColumnName returns the name of a column's field. A dot would make it a member of an object.
func (*Target) ColumnName(source string) string {
	name := strings.ReplaceAll(source, ".", "_")
	if strings.TrimSpace(name) == "" || document.IsReserved(name) || slices.Contains(internalFields, name) {
		name += "_"
	}
	return name
}

// Inspect reports whether an alias or an index has a name, and returns the state for that.
func (t *Target) Inspect(ctx context.Context, name replica.Name) (bool, replica.State, error) {
	found, s, err := t.inspect(ctx, name.Table)
	if err != nil {
		return false, replica.State{}, err
	}
	return len(found) > 0, replica.State{Revision: s.Record.Revision, Data: s.Record.State}, nil
}

// step checks the stored state, makes a change, and stores the next state.
func (t *Target) step(ctx context.Context, s *replica.Step, change func(*slot) error) error {
	claimed, err := t.claim(ctx, s.Table.Name.Table, s.State)
	if err != nil {
		return err
	}
	if err := change(claimed); err != nil {
		return err
	}
	if err := t.refreshIfAwaited(ctx, s); err != nil {
		return err
	}
	return t.store(ctx, claimed, s.State)
}

// Create creates an index with the table's alias.
func (t *Target) Create(ctx context.Context, s *replica.Step) error {
	name := s.Table.Name.Table
	err := t.step(ctx, s, func(claimed *slot) error {
		claimed.Record.IsAdopting = false
		return t.dropStaging(ctx, name)
	})
	if err != nil {
		return err
	}

	definition, err := t.definitionOf(ctx, s.Table, nil, s.ExpectedBytes)
	if err != nil {
		return err
	}
	if err := t.applyTemplates(ctx, s.Table, definition); err != nil {
		return err
	}
	definition.Aliases = map[string]map[string]any{name: asWriteIndex(nil)}
	t.isSlowed.Delete(name)
	return t.createTableIndex(ctx, s.Table, definition)
}

// Stage creates a hidden index.
func (t *Target) Stage(ctx context.Context, s *replica.Step) error {
	return t.step(ctx, s, func(claimed *slot) error {
		present, err := t.stage(ctx, s.Table, s.ExpectedBytes)
		if claimed.Record.IsAdopting = present.areForeign(); err != nil {
			return err
		}
		return t.paceRefreshes(ctx, s, nil)
	})
}

// Swap moves the aliases to the staging index.
func (t *Target) Swap(ctx context.Context, s *replica.Step) error {
	if s.Scope != nil {
		return t.swapScope(ctx, s)
	}
	return t.step(ctx, s, func(claimed *slot) error {
		if err := t.checkAbsent(ctx, s.Table.Name.Table, s.LeftOut); err != nil {
			return err
		}
		claimed.Record.IsAdopting = false
		return t.swap(ctx, s.Table.Name.Table)
	})
}

// Write sends bulk requests, several at once since their rows have different keys.
func (t *Target) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	return t.writeStep(ctx, s, func(writer func() (string, error)) error {
		if err := t.paceRefreshes(ctx, s, batches); err != nil || len(batches) == 0 {
			return err
		}
		alias, err := writer()
		if err != nil {
			return err
		}
		return t.writeBatches(ctx, alias, s.Table, batches, s.MayLeaveOut)
	})
}

// OpenRanges returns a writer that checks the stored state before the bulk requests of each batch.
func (t *Target) OpenRanges(_ context.Context, l *replica.Load) (replica.RangeWriter, error) {
	return replica.RangeWriterFunc(func(ctx context.Context, batch *replica.Batch) error {
		s, err := t.readSlot(ctx, l.Table.Name.Table)
		if err != nil {
			return err
		}
		if !l.IsCurrent(replica.State{Revision: s.Record.Revision, Data: s.Record.State}) {
			return replica.ErrLoadEnded
		}
		return t.writeBatches(ctx, aliasOf(l.Table), l.Table, []*replica.Batch{batch}, l.MayLeaveOut)
	}), nil
}

// Truncate replaces the index with an empty one.
func (t *Target) Truncate(ctx context.Context, s *replica.Step) error {
	return t.step(ctx, s, func(*slot) error {
		return t.replace(ctx, s.Table, func(*bulk) error { return nil })
	})
}

// replace gives a table a new index with the documents that fill adds.
func (t *Target) replace(ctx context.Context, table *replica.Table, fill func(*bulk) error) error {
	name := table.Name.Table
	if _, err := t.resolveOwn(ctx, name); err != nil {
		return err
	}
	if _, err := t.stage(ctx, table, 0); err != nil {
		return err
	}
	if err := t.bulk(ctx, stagingAlias(name), fill); err != nil {
		return err
	}
	return t.swap(ctx, name)
}

// Alter changes an index in place if it can (edits.go). Otherwise a mirror is loaded again, and a table with past rows is copied.
func (t *Target) Alter(ctx context.Context, s *replica.Step) error {
	name := s.Table.Name.Table
	hasPastRows := s.Table.ColumnWith(replica.RoleOp) != nil || s.Table.ColumnWith(replica.RoleDeleted) != nil

	return t.step(ctx, s, func(*slot) error {
		index, err := t.resolveOwn(ctx, name)
		if err != nil {
			return err
		}
		present, err := t.readMapping(ctx, index)
		if err != nil {
			return err
		}
		rest := remainderOf(s, present.Meta)

		why := cmp.Or(whyRebuilt(rest), whyTemplatesRebuild(rest, present.Meta))
		switch {
		case why == "":
			if err := t.alterInPlace(ctx, rest, index, present); err != nil {
				return err
			}
			if err := t.show(ctx, index); err != nil { // an interrupted swap may have left it hidden
				return err
			}
			return t.fill(ctx, s)
		case hasPastRows && !needsOtherValues(rest):
			return t.replace(ctx, s.Table, func(b *bulk) error { return t.copyRenamed(ctx, rest, b) })
		}
		return fmt.Errorf("%s: %w", why, replica.ErrNeedsLoad)
	})
}

// needsOtherValues reports whether a step gives a field a type that does not take its present _source.
func needsOtherValues(s *replica.Step) bool {
	return slices.ContainsFunc(s.From.Columns, func(from replica.Column) bool {
		to := columnWithID(s.Table, from.ID)
		return to != nil && (!takesSameValues(from.Native, to.Native) || !haveSameForms(from.Type, to.Type) || !haveSameBytes(from, *to))
	})
}

// fill gives all documents the values of a step's new columns, if it has some.
func (t *Target) fill(ctx context.Context, s *replica.Step) error {
	if s.Fill == nil {
		return nil
	}

	e := newEncoder(&replica.Table{}, s.Fill.Columns)
	if err := e.encode(cluster.OpUpdate, s.Fill.Rows[0]); err != nil {
		return table.Reject(err)
	}
	return t.updateAll(ctx, aliasOf(s.Table), s, object{"match_all": object{}}, e.source)
}

// copyRenamed adds the documents of a table to a bulk, with the names that their fields have after a step.
func (t *Target) copyRenamed(ctx context.Context, s *replica.Step, b *bulk) error {
	names := map[string]string{}
	for _, from := range s.From.Columns {
		if i := slices.IndexFunc(s.Table.Columns, func(c replica.Column) bool { return c.ID == from.ID }); i >= 0 {
			to := s.Table.Columns[i].Name
			names[from.Name], names[from.Name+unindexedSuffix] = to, to+unindexedSuffix
		}
	}

	const pageSize = 100 // whole documents may be large
	for h, err := range t.search(ctx, s.From.Name.Table, object{"size": pageSize}) {
		if err != nil {
			return err
		}

		renamed := make(map[string]json.RawMessage, len(h.Source))
		for from, value := range h.Source {
			if to, isKept := names[from]; isKept {
				renamed[to] = value
			}
		}
		source, err := json.Marshal(renamed)
		if err != nil {
			return err
		}
		if err := b.add(cluster.OpIndex, []byte(h.ID), source); err != nil {
			return err
		}
	}
	return nil
}

// Rename replaces the alias of a table. Its index keeps its name.
func (t *Target) Rename(ctx context.Context, s *replica.Step) error {
	from, to := s.From.Name.Table, s.Table.Name.Table
	former, err := t.claim(ctx, from, s.State)
	if err != nil {
		return err
	}
	index, err := t.resolveOwn(ctx, from)
	if err != nil {
		return err
	}
	next, err := t.readSlot(ctx, to)
	if err != nil {
		return err
	}

	next.Record.IsAdopting = false
	if err := t.store(ctx, next, s.State); err != nil {
		return err
	}
	if err := t.dropStaging(ctx, from); err != nil {
		return err
	}
	if err := t.changeAliases(ctx, from, removeAlias(index, from), addAlias(index, to, asWriteIndex(nil))); err != nil {
		return err
	}
	return t.remove(ctx, former)
}

// Sweep marks the documents of other generations as deleted.
func (t *Target) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	deleted := s.Table.ColumnWith(replica.RoleDeleted).Name
	fields := object{deleted: true}
	for c, v := range s.Fills() {
		fields[c.Name] = string(v.Encoded())
	}

	mark, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	unmarked := object{"must_not": []object{term(deleted, true), term(s.Table.ColumnWith(replica.RoleGeneration).Name, generation)}}
	return t.writeStep(ctx, s, func(writer func() (string, error)) error {
		alias, err := writer()
		if err != nil {
			return err
		}
		return t.updateAll(ctx, alias, s, object{"bool": unmarked}, mark)
	})
}

// updateAll sets some fields, which are given as a JSON object, in the documents of a step's scope that a query matches.
func (t *Target) updateAll(ctx context.Context, alias string, s *replica.Step, query object, fields []byte) error {
	return t.bulk(ctx, alias, func(b *bulk) error {
		for h, err := range t.searchScope(ctx, s, query) {
			if err != nil {
				return err
			}
			if err := b.add(cluster.OpUpdate, []byte(h.ID), fields); err != nil {
				return err
			}
		}
		return nil
	})
}

// Find returns the keys of rows by their hashes.
func (t *Target) Find(ctx context.Context, table *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	const hashesInQuery = 10_000 // index.max_terms_count is 65,536 by default

	found := map[string][]int64{}
	for some := range slices.Chunk(slices.Collect(maps.Keys(wanted)), hashesInQuery) {
		missing := 0
		for _, hash := range some {
			missing += wanted[hash]
		}

		field := table.ColumnWith(replica.RoleHash).Name
		query := object{"filter": object{"terms": object{field: some}}}
		if deleted := table.ColumnWith(replica.RoleDeleted); deleted != nil {
			query["must_not"] = term(deleted.Name, true)
		}
		request := object{"size": idsInPage, "_source": []string{field}, "query": object{"bool": query}}

		for h, err := range t.search(ctx, aliasOf(table), request) {
			if err != nil {
				return nil, err
			}
			key, err := strconv.ParseInt(h.ID, 10, 64)
			if err != nil {
				return nil, fmt.Errorf("somebody has added the document %q: %w", h.ID, replica.ErrNeedsLoad)
			}

			if hash := strings.Trim(string(h.Source[field]), `"`); len(found[hash]) < wanted[hash] {
				found[hash] = append(found[hash], key)
				missing--
			}
			if missing == 0 {
				break
			}
		}
	}
	return found, nil
}

// Close closes the client.
func (t *Target) Close(context.Context) error {
	t.client.Close()
	return nil
}
