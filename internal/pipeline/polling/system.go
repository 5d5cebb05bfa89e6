package polling

import (
	"context"
	"errors"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/keyhash"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// System is a database with the configuration of its connector. See [Extend].
type System struct {
	Settings *cdc.Settings

	// Connect opens a session, which stops its work when ctx ends. It may be called concurrently.
	Connect  func(ctx context.Context, status *cdc.Status) (Session, error)
	Classify func(error) sourcedb.Failure

	Name, Address string       // for the status
	Namespace     string       // of the tables that queries become; empty: there can be no queries
	Dialect       string       // see [sourcedb.DialectNamer]
	Domain        table.Domain // of its values
	Counters      []string     // see [cdc.Options]

	// SharesSnapshots says that several sessions can read one snapshot. Otherwise a copy only has a snapshot if it has one reader.
	SharesSnapshots bool

	// OpenPool is for a database whose sessions can only share a snapshot if they begin it together. It opens at least one such
	// session, and at most as many as are wanted. They stop their work when ctx ends. It is nil for other databases.
	OpenPool func(ctx context.Context, wanted int) (Pool, error)

	spec pollspec.Spec
}

// configure reads the spec, and adds its queries to the rules.
func (s *System) configure(spec string) (err error) {
	if !s.Settings.IsReplica {
		return connectapi.ConfigErrorf(pollspec.Key, "only the source of a pipeline can poll; use penstock sync --changes poll")
	}
	if s.spec, err = pollspec.Parse(spec); err != nil {
		return connectapi.ConfigError(pollspec.Key, err)
	}
	if len(s.spec.Queries) > 0 && s.Namespace == "" {
		return errors.New("queries need a SQL source whose URL names a database")
	}

	compiled := s.Settings.CompiledRules()
	if len(s.spec.Queries) > 0 {
		compiled.SelectOnlyByRules()
	}
	for _, q := range s.queries() {
		compiled.AddQuery(nameOf(q.ID), s.spec.Queries[q.ID.Name].Key)
	}
	return nil
}

func (s *System) queries() (all []Object) {
	for _, name := range slices.Sorted(maps.Keys(s.spec.Queries)) {
		text := pollspec.TrimQuery(s.spec.Queries[name].SQL, s.syntax())
		all = append(all, Object{ID: sourcedb.TableID{Namespace: s.Namespace, Name: name}, IsView: true, SQL: text})
	}
	return all
}

func (s *System) syntax() pollspec.Syntax {
	switch s.Dialect {
	case tablestream.PostgreSQL:
		return pollspec.PostgreSQL
	case tablestream.MySQL:
		return pollspec.MySQL
	}
	return pollspec.SQLite
}

func (s *System) isCopy() bool { return s.spec.Copy != "" }

func (s *System) hasFullSchema() bool {
	return s.Settings.Raw[streamspec.SchemaKey] == streamspec.FullSchema
}

func nameOf(id sourcedb.TableID) tablestream.Name {
	return tablestream.Name{Namespace: id.Namespace, Table: id.Name}
}

func idOf(name tablestream.Name) sourcedb.TableID {
	return sourcedb.TableID{Namespace: name.Namespace, Name: name.Table}
}

// start starts the source's task.
func (s *System) start(ctx context.Context, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	t, err := s.newTask(host)
	if err != nil {
		return nil, err
	}

	switch {
	case !s.isCopy():
		if err = t.hashes.open(s.Settings.Prefix, host.Log()); err == nil {
			t.engine.UseHashes(t)
		}
	case t.hashes.position.ID != "":
		err = errors.New("the reader of the copy was restarted, and has lost its snapshot. Run the copy again")
	default:
		t.hashes.position = keyhash.Position{ID: "copy", Sequence: 1}
	}
	if err != nil {
		return nil, err
	}

	t.driver.Start(ctx)
	return runningTask{t.driver, t}, nil
}

func (s *System) openPlanner(ctx context.Context, host connectapi.SourceContext) (*cdc.Driver, error) {
	t, err := s.newTask(host)
	if err != nil {
		return nil, err
	}
	t.isDryRun = true
	return t.driver, t.Connect(ctx)
}
