package sqltarget

import (
	"context"
	"errors"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/cutover"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/rowwriter"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
)

// Config has the settings of the connector that concern replicas.
type Config = store.Config

// Target keeps replicas in a database. Its parts implement the optional interfaces of a [replica.Target].
type Target struct {
	*store.Store
	*store.Transactor
	*cutover.Finisher
	*rowwriter.Writer
	replica.SchemaReconciler // the methods of Full that the engine calls
	dialect.Direct

	upsertKey []string
	swapping  sync.Mutex // held by the swaps of a one-off copy
}

// The engine finds these interfaces at run time. It would silently do without one whose methods no longer match, or of which two
// embedded parts have a method.
var _ interface {
	replica.Loader
	replica.Indexer
	replica.Spooler
	replica.HashIndexer
	replica.Grouper
	replica.Transactor
	replica.Scanner
	replica.ScopeScanner
	replica.RangeScanner
	replica.ComparisonChecker
	replica.CaseFolder
	replica.Converter
	replica.Customizer
	replica.OriginalKeeper
	replica.Auditor
	replica.SchemaReconciler
	replica.Adopter
	replica.PreparedChecker
	replica.InPlaceAdopter
	replica.Replacer
	replica.OwnColumnChecker
	replica.RowChecker
	replica.TableIdentifier
	replica.DatabaseIdentifier
	replica.CutoverTarget
	replica.CutoverMarker
	replica.FallbackTarget
	abilities.ColumnMatcher
	abilities.ObjectKeeper
} = (*Target)(nil)

// New returns a target. It does not connect yet.
func New(cfg Config) (*Target, error) {
	typeRules, err := tablestream.ParseTypeRules(cfg.Types)
	if err != nil {
		return nil, connectapi.ConfigError(tablestream.TypesKey, err)
	}
	s, err := store.Open(cfg)
	if err != nil {
		return nil, err
	}

	w := rowwriter.New(s, typeRules, cfg.HidesValues)
	if s.Dialect, err = newDialect(cfg, w); err != nil {
		return nil, errors.Join(err, s.DB.Close())
	}

	return &Target{
		Store:            s,
		Transactor:       &store.Transactor{Store: s},
		Finisher:         cutover.NewFinisher(s, w.Full),
		Writer:           w,
		SchemaReconciler: w.Full,
		Direct:           s.Dialect,
		upsertKey:        cfg.UpsertKey,
	}, nil
}

// Close closes the target of a task, after a checkpoint.
func (r *Target) Close(ctx context.Context) error {
	return errors.Join(r.Dialect.Checkpoint(context.WithoutCancel(ctx)), r.Store.Close(ctx))
}

// Close makes no checkpoint, since sessions come and go while a task writes.
func (t sessionTarget) Close(ctx context.Context) error { return t.Store.Close(ctx) }

// ForTask returns what a task writes to.
func (r *Target) ForTask() replica.Target {
	if r.AddsRows() {
		return newAppender(r, r)
	}
	return r
}

// OpenSession returns a session for plans, loads, verification and the cutover.
func OpenSession(cfg Config) (connectapi.Scanner, error) {
	target, err := New(keepingJournalMode(cfg))
	if err != nil {
		return nil, err
	}
	if target.AddsRows() {
		return replica.NewSession(cfg.Replica, newAppender(target, sessionTarget{target})), nil
	}
	return replica.NewSession(cfg.Replica, sessionTarget{target}), nil
}

// Validate checks a configuration against its database, and changes nothing there.
func Validate(ctx context.Context, cfg Config) error {
	s, err := New(keepingJournalMode(cfg))
	if err != nil {
		return err
	}
	defer func() { _ = s.Store.Close(ctx) }()

	if s.DB.IsMissingFile() {
		return s.DB.CheckFolder()
	}
	if err = s.DB.Check(ctx); s.LacksPrivilege(err) {
		err = connectapi.ConfigErrorf(sqldb.URLKey, "%w. Create the database if it is missing, and run %s",
			err, s.Dialect.GrantStatement())
	} else if err == nil {
		err = s.Dialect.CheckSettings(ctx, s.TypeRules)
	}
	return errors.Join(s.DB.Warnings(), err)
}

// Traits implements [replica.Target].
func (r *Target) Traits() replica.Traits {
	traits := r.Dialect.Traits()
	traits.HasAtomicWrites, traits.HasScopes, traits.CopiesPlainly = true, true, true
	traits.FillsColumns, traits.ErasesColumns = true, true
	traits.Stamping, traits.KeepsTransactions = replica.StampsNulls, r.KeepsTransactions
	return traits
}

// RunGroup implements [replica.Grouper].
func (r *Target) RunGroup(ctx context.Context, calls []*replica.Call) error {
	return r.Dialect.RunCalls(ctx, calls, r)
}

// InspectGroup implements [replica.Grouper]. It takes a few queries for each namespace.
func (r *Target) InspectGroup(ctx context.Context, names []replica.Name) ([]replica.Inspection, error) {
	byNamespace := map[string][]string{}
	for _, name := range names {
		byNamespace[name.Namespace] = append(byNamespace[name.Namespace], name.Table)
	}

	surveys := map[string]store.Survey{}
	for namespace, tables := range byNamespace {
		var err error
		if surveys[namespace], err = r.SurveyNamespace(ctx, namespace, tables); err != nil {
			return nil, err
		}
	}

	all := make([]replica.Inspection, len(names))
	for i, name := range names {
		survey := surveys[name.Namespace]
		all[i] = survey.Tables[name.Table]
		all[i].IsRelaxed = r.Full.IsRelaxed(name)

		var err error
		if survey.MayHaveMark[name.Table] {
			if all[i].CutoverMark, err = r.FindCutoverMark(ctx, name); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// sessionTarget is the target of a session, which only works on tables that a task has created.
type sessionTarget struct{ *Target }

var _ interface {
	replica.Grouper
	replica.Remover
	replica.CutoverMarker
} = (*sessionTarget)(nil)

// Inspect does not connect to a file of SQLite that is missing, since that would create it.
func (t sessionTarget) Inspect(ctx context.Context, name replica.Name) (bool, replica.State, error) {
	if t.DB.IsMissingFile() {
		return false, replica.State{}, nil
	}
	return t.Target.Inspect(ctx, name)
}

// InspectGroup does not connect to a missing file either.
func (t sessionTarget) InspectGroup(ctx context.Context, names []replica.Name) ([]replica.Inspection, error) {
	if t.DB.IsMissingFile() {
		return make([]replica.Inspection, len(names)), nil
	}
	return t.Target.InspectGroup(ctx, names)
}

// FindCutoverMark does not connect to a missing file either.
func (t sessionTarget) FindCutoverMark(ctx context.Context, name replica.Name) (*replica.CutoverMark, error) {
	if t.DB.IsMissingFile() {
		return nil, nil
	}
	return t.Target.FindCutoverMark(ctx, name)
}

// RemoveRows implements [replica.Remover]. The task could write a removed key again between the recheck and the delete.
// Each write of the task updates the table's state, so a lock on that state keeps the task out meanwhile.
func (t sessionTarget) RemoveRows(ctx context.Context, r *replica.Removal) error {
	t.Dialect.AllowReadsBesideWrites() // for the recheck

	return t.InTransaction(ctx, func(tx *batches.Transaction) error {
		lock := "UPDATE " + t.StateTable(r.Table.Name) + " SET revision = revision WHERE name = " + t.DB.Dialect.Param(1)
		if _, err := tx.ExecContext(ctx, lock, t.SpellingOf(r.Table.Name)); err != nil {
			return err
		}

		keys, err := r.Recheck(ctx)
		if err != nil || len(keys.Rows) == 0 {
			return err
		}
		return t.WriteBatch(ctx, tx, r.Table, keys)
	})
}
