package polling

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// catalog tracks the objects that are polled, and defines them in the engine.
type catalog struct {
	system     *System
	conn       *connection
	hashes     *hashStore
	replicator *cdc.Replicator
	engine     *source.Engine

	tables     map[sourcedb.TableID]*polledTable
	isOutdated bool // a table may have been altered since the last read
}

// polledTable is what a task knows about an object.
type polledTable struct {
	Object
	shape     string // as the engine has it
	size      tablescan.Size
	structure string

	opened   *Table  // nil if it could not be described
	openedIn Session // with which it can be read

	loadMark        cursorMark // from before the last load
	needsComparison bool       // whatever its cursor finds
	failures        int        // in a row

	deletesAsOf time.Time // of the last comparison, if the last poll has used the cursor; otherwise zero
}

// tableNote is the Note of a table's [sourcedb.Version].
type tableNote struct {
	Shape   string         `json:"shape,omitempty"`
	Misfits map[string]int `json:"misfits,omitempty"`
}

func noteOf(v sourcedb.Version) (n tableNote) {
	_ = json.Unmarshal([]byte(v.Note), &n) // a new table has none
	return n
}

func (t *Table) columnNames() (names []string) {
	for _, c := range t.Encoding.Described {
		names = append(names, c.Name)
	}
	return names
}

// shape returns a digest of the table's columns and its key.
func (t *Table) shape() string {
	parts := []any{strings.Join(t.Key, "\x00")}
	for _, c := range t.Encoding.Described {
		withoutDefault := tablestream.Schema{Schema: c.Schema.Builder().Default(nil).MustBuild()}
		parts = append(parts, c.Name, withoutDefault, c.TypeName, c.Length, c.Scale)
	}
	return rules.Digest(parts...)
}

// describeAs opens an object, unless it has another shape than the engine knows.
func describeAs(ctx context.Context, session Session, o Object, shape string) (*Table, error) {
	t, err := session.Describe(ctx, o)
	if err == nil && t.shape() != shape {
		return nil, tablescan.ErrChanged
	}
	return t, err
}

// listing sorts the objects of a database by what a pipeline does with them.
type listing struct {
	captured   []Object
	uncaptured []sourcedb.TableID
	omitted    []sourcedb.Omission
}

func (s *System) list(ctx context.Context, session Session) (l listing, _ error) {
	const reason = "a view may show what a rule hides or filters. To copy a view, name it in a rule"

	objects, err := session.List(ctx)
	if err != nil {
		return l, fmt.Errorf("listing the tables: %w", err)
	}
	for _, o := range objects {
		_, hasQuery := s.spec.Queries[o.ID.Name]
		switch {
		case hasQuery && o.ID.Namespace == s.Namespace: // the query takes its place
		case o.IsLeftOut || !s.Settings.Captures(o.ID):
			l.uncaptured = append(l.uncaptured, o.ID)
		case o.IsView && s.Settings.CompiledRules().Restricts() && !s.Settings.IsNamedByRule(o.ID):
			l.omitted = append(l.omitted, sourcedb.Omission{Table: o.ID, Reason: reason})
		default:
			l.captured = append(l.captured, o)
		}
	}
	l.captured = append(l.captured, s.queries()...)
	return l, nil
}

// read passes the present tables to the engine, which resyncs those that have changed.
func (c *catalog) read() (listing, error) {
	l, err := c.system.list(c.conn.ctx, c.conn.session)
	if err != nil {
		return l, err
	}

	tables, problems := map[sourcedb.TableID]*polledTable{}, map[sourcedb.TableID]error{}
	objects := make([]Object, len(l.captured)) // with their misfits
	for i, o := range l.captured {
		tables[o.ID] = c.track(o)
		objects[i] = tables[o.ID].Object
	}

	for _, o := range eachToDescribe(c.conn.ctx, c.conn.session, objects) {
		p := tables[o.ID]
		p.openedIn = c.conn.session
		if p.opened, problems[o.ID] = c.conn.session.Describe(c.conn.ctx, p.Object); problems[o.ID] != nil {
			if err := c.conn.reconnect(); err != nil {
				return l, err
			}
		}
	}

	c.tables, c.isOutdated = tables, false
	c.replicator.ShowOmissions(l.omitted)
	c.replicator.DropUnless(func(id sourcedb.TableID, _ uint32) bool { return tables[id] != nil })
	for _, o := range l.captured {
		if p, problem := tables[o.ID], problems[o.ID]; problem == nil {
			c.define(p)
		} else if !c.system.mayPass(p, problem) {
			c.pause(p, problem)
		}
	}
	c.engine.Settle() // only now, since the tables of a merged table must change together

	dropped, err := c.hashes.dropUnless(func(id sourcedb.TableID) bool { return tables[id] != nil })
	for _, id := range dropped {
		showCursorProblem(c.conn.status, id, nil, progress{})
	}
	return l, err
}

// track returns what is known about an object that was listed.
func (c *catalog) track(o Object) *polledTable {
	p := c.tables[o.ID]
	if p == nil {
		known, _ := c.replicator.Known(o.ID, 0)
		note := noteOf(known)
		p = &polledTable{Object: Object{Misfits: note.Misfits}, shape: note.Shape}
	}
	o.Misfits = p.Misfits
	p.Object = o
	return p
}

func (c *catalog) define(p *polledTable) {
	p.shape, p.size = p.opened.shape(), p.opened.Size
	if p.structure != p.opened.Structure {
		p.structure = p.opened.Structure
		c.replicator.NoteAltered(p.ID)
	}

	known, _ := c.replicator.Known(p.ID, 0)
	before := noteOf(known)
	if before.Shape == p.shape && known.Problem == "" {
		return
	}

	note, _ := json.Marshal(tableNote{p.shape, p.Misfits}) // texts and numbers always can be
	v := sourcedb.Version{ID: p.ID, Table: p.opened.Encoding, Key: p.opened.Key}
	v.Note, v.IsGuessed, v.IsRewritten = string(note), true, before.Shape != p.shape
	for _, name := range p.opened.columnNames() {
		v.Columns = append(v.Columns, sourcedb.ColumnVersion{ID: name, Name: name})
	}

	c.replicator.Define(v)
	c.replicator.MarkUnknown(p.ID, 0)
}

// pause pauses a table until it can be described again.
func (c *catalog) pause(p *polledTable, cause error) {
	known, _ := c.replicator.Known(p.ID, 0)
	problem := fmt.Sprintf("table %s can't be read: %.1000s", p.ID, withRemedy(cause))
	c.replicator.Define(sourcedb.Version{ID: p.ID, Note: known.Note, Problem: problem, Statement: statementOf(cause)})
}

// storeName returns the name of a table in the store.
func storeName(id sourcedb.TableID) string { return id.Namespace + "\x00" + id.Name }

// DefineForPlan implements [cdc.Planner].
func (t *task) DefineForPlan(ctx context.Context) (sourcedb.Inventory, error) {
	l, err := t.catalog.read()
	inventory := sourcedb.Inventory{Sizes: map[sourcedb.TableID]tablescan.Size{}, Uncaptured: l.uncaptured, Domain: t.Domain}
	for id, p := range t.catalog.tables {
		if inventory.Sizes[id] = p.size; p.size.Rows <= 0 {
			inventory.Sizes[id] = tablescan.Size{Rows: -1, Bytes: -1}
		}
	}
	if err == nil && (t.isCopy() || t.Settings.ReplicaServer != "") {
		inventory.Databases, err = t.catalog.identifyDatabases(ctx)
	}
	return inventory, err
}

// identifyDatabases returns the identities of the databases whose tables are read.
func (c *catalog) identifyDatabases(ctx context.Context) (identities []string, _ error) {
	identifier, canIdentify := c.conn.session.(Identifier)
	if !canIdentify {
		return nil, nil
	}

	namespaces := map[string]bool{}
	for id := range c.tables {
		namespaces[id.Namespace] = true
	}
	for namespace := range namespaces {
		identity, err := identifier.IdentifyDatabase(ctx, namespace)
		if err != nil {
			return nil, fmt.Errorf("asking the server for its identity: %w", err)
		}
		// Further lines name the links of a replica to its primary.
		identities = append(identities, strings.FieldsFunc(identity, func(r rune) bool { return r == '\n' })...)
	}
	return identities, nil
}
