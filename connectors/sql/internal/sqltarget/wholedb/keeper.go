// Package wholedb serves the requests for a source's views, routines, triggers and other objects. It reports which of
// them a target lacks, and has the dialect create them. Package dbobjects explains the steps.
//
// It also has what the dialects share for that: the record that they store between the steps, the order of creation,
// and the comparison of definitions (difference.go).
package wholedb

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/dbobjects"
)

// Keeper serves the requests of package dbobjects in one session.
type Keeper struct {
	store *store.Store
	marks replica.CutoverMarker
}

// NewKeeper returns the keeper for a store.
func NewKeeper(s *store.Store, marks replica.CutoverMarker) *Keeper {
	return &Keeper{s, marks}
}

// HandleObjects carries out a request.
func (k *Keeper) HandleObjects(
	ctx context.Context, r dbobjects.Request, list func() (replica.OwnTables, error),
) (response dbobjects.Response, err error) {
	d, steps := cmp.Or(r.Database, &dbobjects.Database{}), k.store.Dialect.ObjectSteps(list)
	isSameKind, hasSource := k.store.Dialect.IsSameKind(d.Dialect), r.Database != nil
	r.Database = d

	if r.Op == dbobjects.OpCompare || r.Op == dbobjects.OpSecure {
		response.Gaps, err = k.compare(ctx, d, r)
		if err != nil || r.Op == dbobjects.OpCompare || r.IsWayBack || !isSameKind {
			return response, err
		}
	}
	if steps == nil || hasSource && !isSameKind {
		return response, errors.New("schema: database only works between two PostgreSQL servers, or between MySQL and " +
			"MariaDB servers. Use schema: full")
	}
	if err := k.store.ReadServer(ctx); err != nil {
		return response, err
	}

	switch r.Op {
	case dbobjects.OpPlan:
		response.Gaps, err = steps.Plan(ctx, d)
	case dbobjects.OpPrepare:
		if err = k.checkMarks(ctx, d); err == nil {
			response.Resyncs, err = steps.Prepare(ctx, d)
		}
	case dbobjects.OpRehearse:
		response, err = steps.Rehearse(ctx, r)
	case dbobjects.OpSecure:
		found, cause := steps.CheckTables(ctx, r)
		if cause != nil {
			found.Gaps = append(found.Gaps, NotCompared("the schema", cause))
		}
		response.Gaps, response.Warnings = append(response.Gaps, found.Gaps...), append(response.Warnings, found.Warnings...)
	case dbobjects.OpRestore:
		response.Gaps, err = steps.Restore(ctx)
	case dbobjects.OpForget:
		err = steps.Forget(ctx)
	case dbobjects.OpCompareLarge, dbobjects.OpWriteLarge, dbobjects.OpGrantLarge:
		return steps.CopyLarge(ctx, r)
	default:
		err = fmt.Errorf("a sink has no operation %.40q", r.Op)
	}

	if comparesSchemas := r.Op == dbobjects.OpRehearse || r.Op == dbobjects.OpSecure; comparesSchemas && d.DefinitionsError != "" {
		response.Gaps = append(response.Gaps, NotCompared("the schema", d.DefinitionsError))
	}
	return response, err
}

// checkMarks returns an error if the database belongs to an application, whose objects must stay as they are.
func (k *Keeper) checkMarks(ctx context.Context, d *dbobjects.Database) error {
	isLeftOut := func(o dbobjects.Object) bool { return o.Kind != dbobjects.Table || o.LeftOut != "" }
	tables := slices.DeleteFunc(slices.Clone(d.Objects), isLeftOut)

	return k.store.Dialect.EachGrouped(ctx, len(tables), func(ctx context.Context, i int) error {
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

// Record is what a target stores between the steps. docs/internals/formats/database-objects.md describes it.
type Record struct {
	Version   int                 `json:"version"`
	Source    string              `json:"source,omitempty"` // the ID of its database
	Early     []dbobjects.Object  `json:"early,omitempty"`  // as they were created, and in that order
	Rehearsed *dbobjects.Database `json:"rehearsed,omitempty"`
	Rebuilds  []dbobjects.Object  `json:"rebuilds,omitempty"` // they precede the rehearsed objects, and run only once
}

const recordVersion = 1

// ErrNotRehearsed says that the record of a rehearsal is gone.
var ErrNotRehearsed = errors.New("somebody has removed the objects that the cutover had stored in the target. Delete the " +
	"pipeline, and create the views, routines and triggers yourself")

// ReadRecord returns the record in a table, or a new one.
func ReadRecord(ctx context.Context, q sqldb.Querier, table string) (*Record, error) {
	rows, err := sqldb.Texts(ctx, q, "SELECT record FROM "+table)
	if len(rows) == 0 {
		return &Record{Version: recordVersion}, err
	}
	return decodeRecord(rows[0][0])
}

func decodeRecord(text string) (*Record, error) {
	var r Record
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return nil, fmt.Errorf("the stored objects are damaged: %w", err)
	}
	if r.Version != recordVersion {
		return nil, fmt.Errorf("the stored objects have version %d, and this plugin reads %d. Upgrade the plugin",
			r.Version, recordVersion)
	}
	return &r, nil
}

// Encode returns the record as it is stored.
func (r *Record) Encode() string {
	text, _ := json.Marshal(r) // a record can always be encoded
	return string(text)
}

// ByKey has objects by their keys.
type ByKey map[string]dbobjects.Object

// Index returns objects by their keys.
func Index(objects []dbobjects.Object) ByKey {
	all := ByKey{}
	for _, o := range objects {
		all[o.Key()] = o
	}
	return all
}

// Has reports whether an inventory has an object. A property must also have the same value.
func (all ByKey) Has(o dbobjects.Object) bool {
	present, exists := all[o.Key()]
	return exists && (present.SQL == "" || present.SQL == o.SQL)
}

// ErrNeedsOther is why an object was not tried.
var ErrNeedsOther = errors.New("it needs another object that is missing")

// CreateAll calls create for the objects that have SQL, and returns the causes of the refusals by the objects' keys. An
// object may depend on a later one, so CreateAll retries the refused objects until a pass makes no progress.
func CreateAll(objects []dbobjects.Object, create func(dbobjects.Object) (cause, err error)) (map[string]error, error) {
	objects = slices.DeleteFunc(slices.Clone(objects), func(o dbobjects.Object) bool { return o.SQL == "" })
	causes := map[string]error{}
	for _, o := range objects {
		causes[o.Key()] = ErrNeedsOther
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

// LeftOut returns the gaps for the objects that no step creates, unless the user has done so.
func LeftOut(d *dbobjects.Database, present ByKey) (gaps []tablescan.SchemaGap) {
	for _, o := range d.Objects {
		isMissing := o.SQL == "" && !present.Has(o)
		if o.Kind == dbobjects.Table || o.Kind == dbobjects.LargeObjects { // other steps copy them
			isMissing = o.LeftOut != ""
		}
		if isMissing {
			gaps = append(gaps, o.Gap("the dump of the source does not have it"))
		}
	}
	return gaps
}

// portableKinds are the objects that an application would also miss in another kind of database.
var portableKinds = []string{
	dbobjects.View, dbobjects.MaterializedView, dbobjects.Function, dbobjects.Procedure, dbobjects.Trigger, dbobjects.Event,
	dbobjects.Policy, dbobjects.Rule, dbobjects.Sequence, dbobjects.Extension, dbobjects.RowSecurity, dbobjects.Grant,
	dbobjects.Unseen, "aggregate", "foreign table", "package", "the inheritance of",
}

// defaultGrant is in every new database of PostgreSQL, so no application misses it in another kind of database.
const defaultGrant = dbobjects.Grant + " privileges on schema public to PUBLIC"

// compare returns what a target with schema: full lacks.
func (k *Keeper) compare(ctx context.Context, d *dbobjects.Database, r dbobjects.Request) (gaps []tablescan.SchemaGap, err error) {
	var present ByKey
	if present, gaps, err = k.store.Dialect.ListObjects(ctx, r); err != nil {
		return nil, err
	}

	reason, lacks := "only schema: database copies that", func(o dbobjects.Object) bool { return !present.Has(o) }
	if !k.store.Dialect.IsSameKind(d.Dialect) {
		names := map[[2]string]bool{}
		for _, o := range present {
			names[[2]string{o.Kind, o.Name.Table}] = true
		}
		reason = "that is only copied between servers of the same kind"
		lacks = func(o dbobjects.Object) bool {
			return slices.Contains(portableKinds, o.Kind) && o.Key() != defaultGrant && !names[[2]string{o.Kind, o.Name.Table}]
		}
	}

	if r.IsWayBack {
		reason = "the way back copies only the rows of tables"
	}

	for _, o := range d.Objects {
		gap, isMissing := o.Gap(reason), !o.IsDetail && lacks(o)
		switch o.Kind {
		case dbobjects.Table:
			if isPartition := r.IsWayBack && o.Name != o.Table; !isPartition {
				isMissing = o.LeftOut != ""
			}
		case dbobjects.LargeObjects: // they are data, and nothing tells whether those of the target are the same
			isMissing, gap.IsRefused = true, !present.Has(o)
		}
		if isMissing {
			gaps = append(gaps, gap)
		}
	}
	return gaps, nil
}
