package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// Keeper serves the requests of package dbobjects in one session.
type Keeper struct {
	store *store.Store
	full  *fullschema.Manager
	marks replica.CutoverMarker
	large largeObjects
}

// NewKeeper returns the keeper for a store.
func NewKeeper(s *store.Store, full *fullschema.Manager, marks replica.CutoverMarker) *Keeper {
	return &Keeper{s, full, marks, largeObjects{Store: s}}
}

type listTables = func() (replica.OwnTables, error)

// steps has the operations that differ between the kinds of servers.
type steps interface {
	plan(ctx context.Context, d *dbobjects.Database) ([]tablescan.SchemaGap, error)
	rehearse(ctx context.Context, r dbobjects.Request) (dbobjects.Response, error)
	checkTables(ctx context.Context, r dbobjects.Request) (dbobjects.Response, error) // of a target with schema: full
	restore(ctx context.Context) ([]tablescan.SchemaGap, error)
	forget(ctx context.Context) error
}

// HandleObjects carries out a request.
func (k *Keeper) HandleObjects(
	ctx context.Context, r dbobjects.Request, list listTables,
) (response dbobjects.Response, err error) {
	d := cmp.Or(r.Database, &dbobjects.Database{})
	if r.Op == dbobjects.OpCompare || r.Op == dbobjects.OpSecure {
		response.Gaps, err = k.compare(ctx, d, r)
		if err != nil || r.Op == dbobjects.OpCompare || r.IsWayBack || !k.isSameKind(d) {
			return response, err
		}
	}
	if r.Database != nil && !k.isSameKind(d) {
		return response, errors.New("schema: database only works between two PostgreSQL servers, or between MySQL and " +
			"MariaDB servers. Use schema: full")
	}
	if err := k.store.ReadServer(ctx); err != nil {
		return response, err
	}

	pg := postgreSQL{k.store, k.full, list}
	var server steps = pg
	if k.store.DB.Dialect.IsMySQL() {
		server = mySQL{k.store, k.full, list}
	}
	r.Database = d
	if d.DefinitionsError != "" {
		response.Warnings = []string{notCompared("the schema", d.DefinitionsError)}
	}

	switch r.Op {
	case dbobjects.OpPlan:
		response.Gaps, err = server.plan(ctx, d)
	case dbobjects.OpPrepare:
		if err = k.checkMarks(ctx, d); err == nil && d.Dialect == tablestream.PostgreSQL { // no table of MySQL needs a routine
			response.Resyncs, err = pg.prepare(ctx, d)
		}
	case dbobjects.OpRehearse:
		return server.rehearse(ctx, r)
	case dbobjects.OpSecure:
		found, cause := server.checkTables(ctx, r)
		if cause != nil {
			found.Warnings = []string{notCompared("the schema", cause)}
		}
		response.Gaps, response.Warnings = append(response.Gaps, found.Gaps...), append(response.Warnings, found.Warnings...)
	case dbobjects.OpRestore:
		response.Gaps, err = server.restore(ctx)
	case dbobjects.OpForget:
		err = server.forget(ctx)
	case dbobjects.OpCompareLarge:
		return k.large.compare(ctx, r, list)
	case dbobjects.OpWriteLarge:
		err = k.large.write(ctx, r.Pieces)
	case dbobjects.OpGrantLarge:
		response.Gaps, err = k.large.grant(ctx, r.Page)
	default:
		err = fmt.Errorf("a sink has no operation %.40q", r.Op)
	}
	return response, err
}

func (k *Keeper) isSameKind(d *dbobjects.Database) bool {
	if d.Dialect == tablestream.PostgreSQL {
		return k.store.DB.Dialect == sqldb.PostgreSQL
	}
	return k.store.DB.Dialect.IsMySQL()
}

// checkMarks returns an error if the database belongs to an application, whose objects must stay as they are.
func (k *Keeper) checkMarks(ctx context.Context, d *dbobjects.Database) error {
	isLeftOut := func(o dbobjects.Object) bool { return o.Kind != dbobjects.Table || o.LeftOut != "" }
	tables := slices.DeleteFunc(slices.Clone(d.Objects), isLeftOut)

	return k.store.EachGrouped(ctx, len(tables), func(ctx context.Context, i int) error {
		o := tables[i]
		if mark, err := k.marks.FindCutoverMark(ctx, k.store.TableName(o.Name)); err != nil {
			return err
		} else if mark != nil {
			return fmt.Errorf("a cutover has handed table %s over to an application at %.40s. To give up the application's "+
				"database, remove the cutover's marks in the target, as in %s", o.Name, mark.Time, mark.Removal)
		}
		return nil
	})
}

// record is what a target stores between the steps. docs/internals/formats/database-objects.md describes it.
type record struct {
	Version   int                 `json:"version"`
	Source    string              `json:"source,omitempty"` // the ID of its database
	Early     []dbobjects.Object  `json:"early,omitempty"`  // as they were created, and in that order
	Rehearsed *dbobjects.Database `json:"rehearsed,omitempty"`
	Rebuilds  []dbobjects.Object  `json:"rebuilds,omitempty"` // they precede the rehearsed objects, and run only once
}

const recordVersion = 1

var errNotRehearsed = errors.New("somebody has removed the objects that the cutover had stored in the target. Delete the " +
	"pipeline, and create the views, routines and triggers yourself")

// readRecord returns the record in a table, or a new one.
func readRecord(ctx context.Context, q sqldb.Querier, table string) (*record, error) {
	rows, err := sqldb.Texts(ctx, q, "SELECT record FROM "+table)
	if len(rows) == 0 {
		return &record{Version: recordVersion}, err
	}
	return decodeRecord(rows[0][0])
}

func decodeRecord(text string) (*record, error) {
	var r record
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return nil, fmt.Errorf("the stored objects are damaged: %w", err)
	}
	if r.Version != recordVersion {
		return nil, fmt.Errorf("the stored objects have version %d, and this plugin reads %d. Upgrade the plugin",
			r.Version, recordVersion)
	}
	return &r, nil
}

func (r *record) encode() string {
	text, _ := json.Marshal(r) // a record can always be encoded
	return string(text)
}

// byKey has objects by their keys.
type byKey map[string]dbobjects.Object

func index(objects []dbobjects.Object) byKey {
	all := byKey{}
	for _, o := range objects {
		all[o.Key()] = o
	}
	return all
}

// has reports whether an inventory has an object. A property must also have the same value.
func (all byKey) has(o dbobjects.Object) bool {
	present, exists := all[o.Key()]
	return exists && (present.SQL == "" || present.SQL == o.SQL)
}

// errNeedsOther is why an object was not tried.
var errNeedsOther = errors.New("it needs another object that is missing")

// createAll calls create for the objects that have SQL, and returns the causes of the refusals by the objects' keys. An
// object may depend on a later one, so createAll retries the refused objects until a pass makes no progress.
func createAll(objects []dbobjects.Object, create func(dbobjects.Object) (cause, err error)) (map[string]error, error) {
	objects = slices.DeleteFunc(slices.Clone(objects), func(o dbobjects.Object) bool { return o.SQL == "" })
	causes := map[string]error{}
	for _, o := range objects {
		causes[o.Key()] = errNeedsOther
	}
	isMissing := func(key string) bool { return causes[key] != nil }

	for before := 0; len(causes) != before; {
		before = len(causes)
		for _, o := range objects {
			if !isMissing(o.Key()) || slices.ContainsFunc(o.Needs, isMissing) {
				continue
			}

			cause, err := create(o)
			if err != nil {
				return nil, fmt.Errorf("creating %s: %w", o.Key(), err)
			}
			if causes[o.Key()] = cause; cause == nil {
				delete(causes, o.Key())
			}
		}
	}
	return causes, nil
}

// leftOut returns the gaps for the objects that no step creates, unless the user has done so.
func leftOut(d *dbobjects.Database, present byKey) (gaps []tablescan.SchemaGap) {
	for _, o := range d.Objects {
		isMissing := o.SQL == "" && !present.has(o)
		if o.Kind == dbobjects.Table || o.Kind == dbobjects.LargeObjects { // other steps copy them
			isMissing = o.LeftOut != ""
		}
		if isMissing {
			gaps = append(gaps, o.Gap("the dump of the source does not have it"))
		}
	}
	return gaps
}
