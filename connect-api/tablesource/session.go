package tablesource

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// session is an open [Source], with defaults for its optional interfaces.
type session struct {
	ctx      context.Context // ends all its work
	settings *cdc.Settings
	source   Source
	log      Follower

	isFrozenInLog bool // a copy has begun a snapshot of the Follower
}

// noLog stands in for the log of a source that has none. Its position never moves.
type noLog struct{}

func (noLog) BeginSnapshot(context.Context) (Position, error)          { return Position{Log: "none"}, nil }
func (noLog) EndSnapshot(context.Context) error                        { return nil }
func (noLog) Changes(context.Context, Position) ([]Transaction, error) { return nil, nil }

func (s *system) connect(ctx context.Context) (*session, error) {
	opened, err := s.open(ctx)
	if err != nil {
		return nil, err
	}

	log, isFollower := opened.(Follower)
	if !isFollower {
		log = noLog{}
	}
	return &session{ctx: ctx, settings: s.settings, source: opened, log: log}, nil
}

func (s *session) close() { _ = s.source.Close() } // it has written nothing

func classify(err error) sourcedb.Failure {
	switch kind := connectapi.KindOf(err); {
	case errors.Is(err, ErrChanged):
		return sourcedb.Outdated
	case kind == connectapi.Transient, kind == connectapi.NotConnected:
		return sourcedb.Transient
	}
	return sourcedb.Fatal
}

func (p Position) place() sourcedb.Place { return sourcedb.Place{Log: p.Log, Offset: uint64(p.Offset)} }

func idOf(name Name) sourcedb.TableID {
	return sourcedb.TableID{Namespace: name.Namespace, Name: name.Table}
}

// catalog has the tables as they are at a position.
type catalog struct {
	position   Position
	readAt     time.Time
	tables     map[sourcedb.TableID]*definition
	uncaptured []sourcedb.TableID
}

// beginWithCatalog begins a snapshot, and describes its captured tables.
func (s *session) beginWithCatalog() (_ *catalog, err error) {
	c := &catalog{readAt: time.Now(), tables: map[sourcedb.TableID]*definition{}}
	if c.position, err = s.log.BeginSnapshot(s.ctx); err != nil {
		return nil, fmt.Errorf("beginning a snapshot: %w", err)
	}
	if c.position.Log == "" || c.position.Offset < 0 {
		return nil, fmt.Errorf("the position %+v of a snapshot has no log, or a negative offset", c.position)
	}

	names, err := s.source.Tables(s.ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the tables: %w", err)
	}

	for _, name := range names {
		id := idOf(name)
		if !s.settings.Captures(id) {
			c.uncaptured = append(c.uncaptured, id)
			continue
		}

		switch d, err := s.describe(id); {
		case err == nil:
			c.tables[id] = d
		case classify(err) != sourcedb.Transient && s.ctx.Err() == nil: // the next catalog shows what has become of a changed table
			c.tables[id] = &definition{problem: fmt.Sprintf("%.1000s", err)}
		default:
			return nil, err
		}
	}
	return c, nil
}

// definition is a table as the engine needs it.
type definition struct {
	Table
	encoding *sourcedb.Table
	shape    string // a digest of its columns and its key
	note     string // the shape and a digest of the revision; the engine stores it

	problem string // why the table can't be described; the other fields are zero then
}

// noOrigin is the schema of the source block of events, which are never sent.
var noOrigin = connectapi.NewStruct("Source").MustBuild()

func (s *session) describe(id sourcedb.TableID) (*definition, error) {
	name := Name{Namespace: id.Namespace, Table: id.Name}
	t, err := s.source.Describe(s.ctx, name)
	if err != nil {
		return nil, fmt.Errorf("describing table %s: %w", name, err)
	}
	if t.Name != name {
		return nil, fmt.Errorf("describing table %s: the source has returned table %s", name, t.Name)
	}
	return newDefinition(s.settings, t)
}

func newDefinition(settings *cdc.Settings, t Table) (_ *definition, err error) {
	if err := t.Check(); err != nil {
		return nil, err
	}

	var described []sourcedb.Column
	var schemas []tablestream.Schema
	var ids []string
	for _, c := range t.Columns {
		described = append(described, sourcedb.Column{Name: c.Name, Schema: c.Schema, Length: -1, Scale: -1, Inputs: c.Inputs})
		schemas = append(schemas, tablestream.Schema{Schema: c.Schema})
		ids = append(ids, c.ID)
	}

	d := &definition{Table: t, shape: rules.Digest(t.columnNames(), ids, schemas, strings.Join(t.Key, "\x00"))}
	d.note = d.shape + "/" + rules.Digest([]byte(t.Revision))
	d.encoding, err = settings.NewTable(settings.Select(idOf(t.Name), t.columnNames(), t.Key, nil), described, noOrigin)
	return d, err
}

// describeAs returns the definition of a table, or [ErrChanged] if that is not the one that the engine has a note of.
func (s *session) describeAs(id sourcedb.TableID, note string) (*definition, error) {
	d, err := s.describe(id)
	if err == nil && d.note != note {
		return nil, ErrChanged
	}
	return d, err
}

func (t Table) columnNames() (names []string) {
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	return names
}

// encode encodes a row into dst. Unless only is nil, the columns that it does not name get no value.
func (d *definition) encode(dst *sourcedb.Row, row Row, only []string) (err error) {
	if len(row) != len(d.Columns) {
		return fmt.Errorf("a row has %d values for %d columns", len(row), len(d.Columns))
	}

	dst.Reset()
	for i, c := range d.Columns {
		if only == nil || slices.Contains(only, c.Name) {
			if dst.Data, err = connectapi.AppendField(dst.Data, c.Schema, row[i]); err != nil { // it may quote a masked value
				return fmt.Errorf("column %s has a value of the Go type %T that does not fit its schema, %s",
					c.Name, row[i], c.Schema)
			}
		}
		dst.Ends = append(dst.Ends, len(dst.Data))
	}
	return nil
}
