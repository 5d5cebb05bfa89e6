package postgresql

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/internal/pgdump"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/wholedb"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// rehearsal does to a database of PostgreSQL what the last steps of a cutover will do, checks the result, and rolls back.
type rehearsal struct {
	objectSteps
	request  dbobjects.Request
	own      replica.OwnTables
	tables   expectations
	response dbobjects.Response
	rebuilds []dbobjects.Object // that the first pass has chosen for a second one

	obstacles map[replica.Name]string // why other tables are not rebuilt
}

func (p objectSteps) newRehearsal(ctx context.Context, request dbobjects.Request) (*rehearsal, error) {
	own, err := p.list()
	if err != nil {
		return nil, err
	}
	tables, err := p.full.ExpectationsFor(ctx, own.Current)
	return &rehearsal{objectSteps: p, request: request, own: own, tables: tables}, err
}

func (p objectSteps) Rehearse(ctx context.Context, request dbobjects.Request) (dbobjects.Response, error) {
	h, err := p.newRehearsal(ctx, request)
	if err != nil {
		return dbobjects.Response{}, err
	}

	err = p.withRecord(ctx, func(r *restorer) error {
		run := func() error { return h.tryLastSteps(ctx, r) }
		if err := r.rehearse(ctx, run); err != nil || len(h.rebuilds) == 0 {
			return err
		}
		return r.rehearse(ctx, run)
	})
	return h.response, err
}

// tryLastSteps is one pass of a rehearsal. It notes in the record what the last step will have to do.
func (h *rehearsal) tryLastSteps(ctx context.Context, r *restorer) error {
	stored, quick := *h.request.Database, *h.request.Database
	isContents := func(o dbobjects.Object) bool { return o.Kind == dbobjects.Contents }
	stored.Definitions, quick.Objects = nil, slices.DeleteFunc(slices.Clone(quick.Objects), isContents)

	ofNames, err := h.handOver(ctx, r)
	if err != nil {
		return err
	}
	rebuilt, notRebuilt, err := r.rebuild(ctx, h.rebuilds)
	if err != nil {
		return err
	}
	ofObjects, err := r.createRest(ctx, &quick)
	if err != nil {
		return err
	}
	ofContents, err := h.tryContents(ctx, r)
	if err != nil {
		return err
	}

	h.response = dbobjects.Response{Gaps: slices.Concat(ofNames, ofObjects, ofContents)}
	corrections, err := h.compareDumps(ctx, r)
	stored.Objects = slices.Concat(stored.Objects, corrections)
	r.record.Rehearsed, r.record.Rebuilds = &stored, rebuilt

	h.explainNotRebuilt(notRebuilt)
	return err
}

// explainNotRebuilt adds to the difference of each table or partition why no rebuild has removed it.
func (h *rehearsal) explainNotRebuilt(refusals []tablescan.SchemaGap) {
	tables := map[string]replica.Name{} // by the objects of their gaps
	for _, d := range h.request.Database.Definitions {
		if d.Kind == dbobjects.Table {
			tables[wholedb.Difference{}.Gap(d.Subject).Object] = d.Table
		}
	}
	for _, refusal := range refusals {
		h.obstacles[tables[refusal.Object]] = refusal.Reason
	}

	for i, gap := range h.response.Gaps {
		if table, isTable := tables[gap.Object]; isTable && h.obstacles[table] != "" {
			h.response.Gaps[i].Reason += ". The table can't be rebuilt, since " + h.obstacles[table]
		}
	}
}

// CheckTables first gives partitions their own defaults and the names of their indexes, which are in the way of no change.
// The other properties of tables are listed as missing already, so the comparison assumes them.
func (p objectSteps) CheckTables(ctx context.Context, request dbobjects.Request) (dbobjects.Response, error) {
	h, err := p.newRehearsal(ctx, request)
	if err != nil {
		return dbobjects.Response{}, err
	}

	var kept, assumed []dbobjects.Object
	for _, o := range request.Database.Objects {
		switch {
		case h.tables[o.Table] == nil:
		case o.Kind == dbobjects.PartitionDefault || o.Kind == dbobjects.NameOf:
			kept = append(kept, o)
		default:
			assumed = append(assumed, o)
		}
	}

	err = p.InTransaction(ctx, func(tx *batches.Transaction) error {
		r, err := newRestorer(ctx, tx)
		if err != nil {
			return err
		}

		create := func(o dbobjects.Object) (cause, err error) { return r.create(ctx, o) }
		causes, err := wholedb.CreateAll(kept, create)
		for _, o := range kept {
			if cause := causes[o.Key()]; cause != nil && o.Kind == dbobjects.PartitionDefault {
				h.response.Gaps = append(h.response.Gaps, o.Refusal(serverError(cause).Message))
			}
		}
		if err != nil || len(request.Database.Definitions) == 0 {
			return err
		}

		return r.rehearse(ctx, func() error {
			if _, err := h.handOver(ctx, r); err != nil {
				return err
			}
			left, err := r.alterTables(ctx, assumed)
			if err != nil {
				return err
			}
			if _, err := wholedb.CreateAll(left, create); err != nil {
				return err
			}
			_, err = h.compareDumps(ctx, r)
			return err
		})
	})
	return h.response, err
}

// alterTables tries to give tables all their missing properties in one request. It returns the objects that are left.
func (r *restorer) alterTables(ctx context.Context, objects []dbobjects.Object) (left []dbobjects.Object, _ error) {
	var statements []string
	created := map[string]string{}
	for _, o := range objects {
		if strings.HasPrefix(o.SQL, "ALTER TABLE ") && !r.present.Has(o) {
			statements, created[o.Key()] = append(statements, o.SQL), o.SQL
		} else {
			left = append(left, o)
		}
	}
	if len(statements) < 2 {
		return objects, nil
	}

	if cause, err := r.try(ctx, strings.Join(statements, ";\n")); cause != nil || err != nil {
		return objects, err
	}
	maps.Copy(r.created, created)
	return left, nil
}

// handOver gives the tables the source's names, and removes the pipeline's columns. It returns the refused names.
func (h *rehearsal) handOver(ctx context.Context, r *restorer) ([]tablescan.SchemaGap, error) {
	gaps, err := h.restoreNames(ctx, r.tx, h.own)
	if err != nil {
		return nil, err
	}

	var changes [][]string
	for _, table := range h.tables {
		for _, name := range store.AddedColumns(table.Table) {
			changes = append(changes, []string{"ALTER TABLE " + h.Quoted(table.Table) + " DROP COLUMN IF EXISTS " + h.Quote(name)})
		}
		for _, o := range table.Deferred {
			for _, statement := range ddl.ChangeInPostgreSQL(ddl.Change{Table: table.Table.Name, Adds: []ddl.Object{o}}, nil, "") {
				changes = append(changes, []string{statement})
			}
		}
	}
	if _, err := tryEach(ctx, r.tx, changes); err != nil {
		return nil, err
	}
	return gaps, r.readPresent(ctx)
}

// firstWithFixedSearchPath is the version from which PostgreSQL ignores the search path while it refreshes a materialized view.
const firstWithFixedSearchPath = 17

// tryContents returns the materialized views that can't be refreshed because their functions rely on the search path. It
// selects one row of each, and gives up on a view that takes long.
func (h *rehearsal) tryContents(ctx context.Context, r *restorer) (gaps []tablescan.SchemaGap, _ error) {
	if h.version < firstWithFixedSearchPath {
		return nil, nil
	}

	for _, o := range h.request.Database.Objects {
		if o.Kind != dbobjects.Contents || r.created[o.Identity] == "" {
			continue
		}

		name := strings.TrimPrefix(o.Identity, dbobjects.MaterializedView+" ")
		query, err := sqldb.Texts(ctx, r.tx, "SELECT rtrim(pg_get_viewdef($1::text::regclass), ';')", name)
		if err != nil {
			return nil, err
		}

		err = r.rehearse(ctx, func() error {
			cause := r.tx.ExecAll(ctx, "SET LOCAL statement_timeout = '1s'", "SELECT * FROM ("+query[0][0]+") v LIMIT 1")
			if advice := adviseSearchPath(cause); advice != "" {
				gaps = append(gaps, o.Refusal(serverError(cause).Message+advice))
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return gaps, nil
}

// compareDumps adds the differences between the two schemas to the response, and returns the corrections that it has tried.
func (h *rehearsal) compareDumps(ctx context.Context, r *restorer) (corrections []dbobjects.Object, _ error) {
	check := &dumpCheck{
		restorer: r,
		tables:   h.tables,
		isWhole:  h.request.Op == dbobjects.OpRehearse,
		isNamed:  map[string]bool{},
		source:   h.request.Database.Definitions,
	}
	if len(check.source) == 0 {
		return nil, nil
	}
	for _, gap := range h.response.Gaps {
		check.isNamed[gap.Object] = true
	}

	var cause, err error
	if check.programs, cause = pgdump.Find(ctx, h.request.SearchPath, h.version); cause == nil {
		cause, err = store.TrySavepoint(ctx, r.tx, func() (err error) {
			corrections, err = check.run(ctx, &h.response)
			if err == nil && check.isWhole && h.rebuilds == nil {
				h.rebuilds, h.obstacles, err = check.chooseRebuilds(ctx, h.Store)
			}
			return err
		})
	}
	if cause != nil {
		h.response.Gaps = append(h.response.Gaps, wholedb.NotCompared("the schema", cause))
	}
	return corrections, err
}

// expectations has the tables with the full schema, by their names in the source.
type expectations map[replica.Name]*fullschema.Expectation
