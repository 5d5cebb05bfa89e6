package shapes

import (
	"cmp"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

var roleSchemas = map[replica.Role]*connectapi.Schema{
	replica.RoleID:          connectapi.Int64Schema,
	replica.RoleHash:        connectapi.StringSchema,
	replica.RoleDeleted:     connectapi.NewSchema(connectapi.TypeBoolean).MustBuild(),
	replica.RoleGeneration:  connectapi.Int64Schema,
	replica.RoleOp:          connectapi.StringSchema,
	replica.RoleTime:        connectapi.NewSchema(connectapi.TypeInt64).Name(connectapi.TimestampName).Version(1).MustBuild(),
	replica.RoleUnavailable: connectapi.StringSchema,
	replica.RoleSyncedAt:    connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.time.ZonedTimestamp").Version(1).MustBuild(),
	replica.RoleOriginals:   connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Json").Version(1).MustBuild(),
}

// rolesOf returns the columns that a mode adds to a table.
func rolesOf(mode string, hasKey bool) (roles []replica.Role) {
	if mode == replica.History {
		return []replica.Role{replica.RoleID, replica.RoleOp, replica.RoleTime, replica.RoleUnavailable}
	}
	if !hasKey {
		roles = append(roles, replica.RoleID, replica.RoleHash)
	}
	if mode == replica.SoftDelete {
		roles = append(roles, replica.RoleDeleted, replica.RoleGeneration)
	}
	return roles
}

// evolution is the way from one shape to the next.
type evolution struct {
	Next *Shape

	// WhyLoad says why the rows that the table has are not those of the source any more. It is empty if they are.
	WhyLoad string

	// WhyRebuild is like WhyLoad, but leaves out a new epoch, which a comparison of the rows can make up for.
	WhyRebuild string

	// backfilled has the new columns in which older rows have values, by their indexes. See [sink.storedTable.FillFor].
	backfilled []int
}

// NeedLoad notes why the table must be loaded. The first reason stays.
func (e *evolution) NeedLoad(format string, args ...any) {
	if e.WhyRebuild == "" {
		e.WhyRebuild = fmt.Sprintf(format, args...)
		e.WhyLoad = cmp.Or(e.WhyLoad, e.WhyRebuild)
	}
}

// Evolve returns the shape for a definition. old is the present one, or nil.
func (ds *Designer) Evolve(old *Shape, d *tablestream.Definition) evolution {
	e := ds.evolveUnnamed(old, d)
	if old == nil {
		ds.nameByRanks(e.Next.Columns, d)
	} else {
		ds.nameColumns(e.Next.Columns)
	}
	return e
}

// PlanAlter asks a [replica.Rebuilder] how a table gets from a shape, which may be nil, to the next one. If a mirror needs a
// rebuild for that, it notes the load in the evolution.
func (ds *Designer) PlanAlter(old *Shape, e *evolution) (p replica.AlterPlan) {
	if ds.target.Rebuilder == nil || old == nil {
		return p
	}

	p = ds.target.Rebuilder.PlanAlter(&replica.Step{From: old.Table(), Table: e.Next.Table()})
	if p.WhyRebuilt != "" && ds.cfg.Mode == replica.Mirror {
		e.NeedLoad("%s", p.WhyRebuilt)
	}
	return p
}

// FirstShape returns the shape of a new table. former is that of the table whose place it takes, or nil.
func (ds *Designer) FirstShape(former *Shape, d *tablestream.Definition) *Shape {
	s := ds.evolveUnnamed(nil, d).Next
	for i, c := range s.SourceColumns() {
		s.Columns[i].Name = ds.nameIn(former, c)
	}
	for _, c := range cmp.Or(former, &Shape{}).Columns {
		if c.Role == "" && c.waitsIn(d) {
			c.ID, c.IsKept, c.IsKey = 0, true, false
			ds.addColumn(s, c)
		}
	}
	ds.nameByRanks(s.Columns, d)
	return s
}

// evolveUnnamed is like Evolve, but gives no names to the columns that need one.
func (ds *Designer) evolveUnnamed(old *Shape, d *tablestream.Definition) evolution {
	if old == nil {
		old = &Shape{Epoch: d.Epoch, IsFull: ds.WantsFullSchema(), KnowsCounters: ds.WantsFullSchema() && ds.Converts()}
	}
	e := evolution{Next: &Shape{Epoch: d.Epoch, SourceKey: d.Key, LastID: old.LastID, IsCompact: old.IsCompact}}
	e.Next.SecretID, e.Next.IsFull, e.Next.Layout = d.SecretID, ds.WantsFullSchema(), old.Layout
	e.Next.KnowsCounters, e.Next.FormerKeyUntil = old.KnowsCounters, old.FormerKeyUntil
	e.Next.Departures = d.Departures.Count
	if old.IsFull != e.Next.IsFull {
		e.NeedLoad("%s", CauseOfSwitch(e.Next.IsFull))
	}
	if departed := old.DepartedIn(d); departed != "" {
		e.NeedLoad("it loses the rows of %s, which the source no longer merges into it", departed)
	}
	if old.Epoch != d.Epoch {
		e.WhyLoad = cmp.Or(e.WhyLoad, "the source's table was replaced or rewritten, or its rule was edited")
	}

	for i := range d.Columns {
		ds.addSourceColumn(&e, old, d, i)
	}
	if !slices.Equal(old.KeyIDs(old.SourceKey), e.Next.KeyIDs(d.Key)) {
		e.NeedLoad("the table has another key")
	}

	for _, c := range old.Columns {
		if c.Role != "" || slices.ContainsFunc(e.Next.Columns, func(other Column) bool { return other.ID == c.ID }) {
			continue
		}
		if !c.IsKept && ds.findsRowsByHash(d) {
			e.NeedLoad("column %s was dropped from a table without a key", c.Source)
		}

		// In the same epoch, a waiting column with the name of this one is another column.
		isWaiting := (c.IsKept || old.Epoch != d.Epoch) && c.waitsIn(d)
		if ds.cfg.Mode != replica.Mirror || ds.cfg.SchemaChanges == replica.KeepColumns || isWaiting {
			c.IsKept, c.IsKey = true, false
			e.Next.Columns = append(e.Next.Columns, c)
		}
	}

	roles := rolesOf(ds.cfg.Mode, len(d.Key) > 0)
	if ds.cfg.Copy != "" && ds.traits.CopiesPlainly {
		roles = slices.DeleteFunc(roles, func(role replica.Role) bool { return role == replica.RoleHash })
	}
	if ds.addsGenerations {
		roles = append(roles, replica.RoleGeneration)
	}
	if ds.cfg.HasSyncedAt {
		if roles = append(roles, replica.RoleSyncedAt); !old.HasSyncedAt() {
			e.NeedLoad("the table gets the column _synced_at")
		}
	}
	if old.HasOriginals() && !e.Next.IsFull {
		roles = append(roles, replica.RoleOriginals)
	}
	for _, role := range roles {
		c := columnFor(role)
		if i := slices.IndexFunc(old.Columns, func(c Column) bool { return c.Role == role }); i >= 0 {
			c = old.Columns[i]
		}
		ds.addColumn(e.Next, c)
	}
	return e
}

func columnFor(role replica.Role) Column {
	return Column{
		Source: "_" + string(role),
		Schema: tablestream.Schema{Schema: roleSchemas[role]},
		Role:   role,
		IsKey:  role == replica.RoleID,
	}
}

// WithOriginals returns a shape that has the column _originals.
func (ds *Designer) WithOriginals(s *Shape) *Shape {
	if s.HasOriginals() {
		return s
	}

	next := *s
	next.Columns = slices.Clone(s.Columns)
	ds.addColumn(&next, columnFor(replica.RoleOriginals))
	ds.nameColumns(next.Columns)
	return &next
}

func (ds *Designer) findsRowsByHash(d *tablestream.Definition) bool {
	return len(d.Key) == 0 && ds.cfg.Mode != replica.History
}

// addSourceColumn adds a column of a definition to the next shape, in the place of the one that it was.
func (ds *Designer) addSourceColumn(e *evolution, old *Shape, d *tablestream.Definition, index int) {
	of := d.Columns[index]
	c := Column{Source: of.Name, SourceID: of.ID, Schema: of.Schema, IsKey: ds.cfg.Mode != replica.History && slices.Contains(d.Key, index)}
	c.RenamedFrom = of.RenamedFrom

	at := old.predecessorOf(d, of)
	if at < 0 {
		if of.IsBackfilled {
			e.backfilled = append(e.backfilled, index)
		}
		ds.addColumn(e.Next, ds.converted(old, d.Name, c))
		return
	}

	was := old.Columns[at]
	c.FormerNames, c.Lineage = ds.formerNamesAfter(was, c), was.Lineage
	c = ds.converted(old, d.Name, c)
	from, to := table.TypeOf(was.Schema.Schema), table.TypeOf(of.Schema.Schema)
	identifiesRows := c.IsKey || ds.findsRowsByHash(d)
	isWider := holdsAllOf(to, from) && (!identifiesRows || to.Scale == from.Scale && to.Unit == from.Unit)
	if replica.NeedsOriginals(from) != replica.NeedsOriginals(to) && old.IsFull == e.Next.IsFull {
		e.NeedLoad("the values of column %s are written in another form from now on", of.Name)
	}
	if c.Conversion != was.Conversion {
		isWider, was.Native = false, ""
		e.NeedLoad("column %s gets another type in the target", of.Name)
	}
	if !isWider {
		e.NeedLoad("column %s has changed from %s to %s", of.Name, from, to)
	}

	// The column keeps its identity if its values fit the new type, or if a load replaces them all. Otherwise it becomes a new
	// column, so that the past rows keep their values in the old one.
	var former *replica.Column
	if isWider || ds.cfg.Mode == replica.Mirror {
		c.ID, former = was.ID, new(old.Columns[at].Column())
		if was.Source == of.Name {
			c.Name = was.Name
		}
		if was.IsKey == c.IsKey && was.Schema.Equal(of.Schema.Schema) && old.IsFull == e.Next.IsFull {
			c.Native = was.Native
		}
	}
	ds.addSuccessor(e.Next, c, former)
}

// predecessorOf returns the index of the column that becomes one of a definition, or -1. In another epoch the IDs mean
// nothing. A column is then found by its name, or, if an edit of rename has changed that too, by its name in the source.
func (s *Shape) predecessorOf(d *tablestream.Definition, of tablestream.Column) int {
	columns := s.SourceColumns()
	if s.Epoch == d.Epoch {
		return slices.IndexFunc(columns, func(was Column) bool { return was.SourceID == of.ID })
	}

	return slices.IndexFunc(columns, func(was Column) bool {
		mayMatch := was.Source == of.Name || was.NameInRules() == of.NameInRules()
		return mayMatch && was.nextNameIn(d) == of.Name
	})
}

// InEpochOf returns the shape as if its table had been made in the epoch of a definition. It has the same columns.
func (s *Shape) InEpochOf(d *tablestream.Definition) *Shape {
	moved := *s
	moved.Epoch, moved.Columns = d.Epoch, slices.Clone(s.Columns)
	for i := range moved.SourceColumns() {
		moved.Columns[i].SourceID = ""
	}
	for _, of := range d.Columns {
		if i := s.predecessorOf(d, of); i >= 0 {
			moved.Columns[i].SourceID = of.ID
		}
	}
	return &moved
}

// nextNameIn returns the name that the column has in a definition of another epoch, if it is still there.
func (c Column) nextNameIn(d *tablestream.Definition) string {
	var names []string
	for _, of := range d.Columns {
		if of.NameInRules() == c.NameInRules() {
			names = append(names, of.Name)
		}
	}

	// The column is gone, or the match is ambiguous, as when a rule adds a column under the name of one that it renames. It
	// keeps its name then.
	if len(names) != 1 {
		return c.Source
	}
	return names[0]
}

// addColumn adds a column to a shape, and gives it an id and a type unless it has them.
func (ds *Designer) addColumn(s *Shape, c Column) { ds.addSuccessor(s, c, nil) }

// addSuccessor is like addColumn for a column that takes the place of a former one, which may be nil.
func (ds *Designer) addSuccessor(s *Shape, c Column, former *replica.Column) {
	if c.ID == 0 {
		s.LastID++
		c.ID = s.LastID
	}
	if !c.IsCast() {
		c.Native = cmp.Or(c.Conversion.To, c.Native)
	}
	if c.Native == "" {
		column := c.Column()
		column.IsCompact, column.Former = s.IsCompact, former
		c.Native, _ = ds.target.ColumnType(column)
	}
	s.Columns = append(s.Columns, c)
}

// Compact returns a shape whose columns have the smallest types.
func (ds *Designer) Compact(wide *Shape) *Shape {
	compact := *wide
	compact.Columns, compact.IsCompact = nil, true
	for _, c := range wide.Columns {
		c.Native = ""
		ds.addColumn(&compact, c)
	}
	return &compact
}

// holdsAllOf reports whether each value of one type is the same value in a wider one.
func holdsAllOf(wider, t *table.Type) bool {
	switch {
	case t.Kind.IsInteger():
		return wider.Kind.IsInteger() && wider.Kind >= t.Kind && wider.IsUnsigned == t.IsUnsigned
	case wider.Kind != t.Kind || wider.Schema.Type() != t.Schema.Type():
		return false
	case t.Kind == table.Decimal:
		return wider.Scale >= t.Scale && wider.Precision-wider.Scale >= t.Precision-t.Scale
	case t.Kind == table.Array:
		return columntypes.HaveSameValues(t.Elem.Schema, wider.Elem.Schema)
	case t.Kind == table.Map, t.Kind == table.Struct:
		return columntypes.HaveSameValues(t.Schema, wider.Schema)
	}
	return wider.Unit <= t.Unit && wider.Length == t.Length && wider.IsPoint == t.IsPoint
}

// CauseOfSwitch returns why a table needs a load when it gains or loses the full schema.
func CauseOfSwitch(isFull bool) string {
	if isFull {
		return "the target now has the full schema"
	}
	return "the target no longer has the full schema"
}
