package icebergtarget

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"
	icebergtable "github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// columnsOf returns the columns of a table, and the ids of its key. earlier returns the column that one has been, if any. It keeps its id
// if its values stay readable. New ids are above lastID.
func columnsOf(
	t *replica.Table, lastID int, earlier func(replica.Column) (iceberg.NestedField, bool),
) (columns []iceberg.NestedField, identifiers []int) {
	nextID := func() int { lastID++; return lastID }
	for _, c := range t.Columns {
		column, exists := earlier(c)
		switch wanted := rows.ExactType(c.Type, func() int { return 0 }); {
		case exists && rows.HasSameForm(column.Type, wanted):
		case exists && rows.CanWiden(column.Type, wanted):
			column.Type = wanted
		default:
			column = iceberg.NestedField{ID: nextID(), Type: rows.ExactType(c.Type, nextID)}
		}
		column.Name, column.Required = c.Name, c.IsKey
		columns = append(columns, column)
	}

	for _, i := range t.Key {
		_, isNested := columns[i].Type.(iceberg.NestedType)
		if isNested || columns[i].Type == iceberg.PrimitiveTypes.Float32 || columns[i].Type == iceberg.PrimitiveTypes.Float64 {
			return columns, nil // Iceberg allows no such identifier
		}
		identifiers = append(identifiers, columns[i].ID)
	}
	return columns, identifiers
}

// layoutOf returns the layout for rows with the columns of a replica, in their order.
func layoutOf(t *tables.Table, of *replica.Table) (*rows.Layout, error) {
	var columns []iceberg.NestedField
	for _, c := range of.Columns {
		column, exists := tables.ColumnNamed(t.Schema(), c.Name)
		if !exists || !rows.HasSameForm(column.Type, rows.ExactType(c.Type, func() int { return 0 })) {
			return nil, fmt.Errorf("%w: somebody has altered its column %s", replica.ErrNeedsLoad, c.Name)
		}
		columns = append(columns, column)
	}
	return rows.NewLayout(iceberg.NewSchema(t.Schema().ID, columns...)), nil
}

// Create creates a table that has the state, and no snapshot yet.
func (t *Target) Create(ctx context.Context, s *replica.Step) error {
	if s.State.Revision != 1 {
		return replica.ErrConflict
	}

	if err := t.makeRoomFor(ctx, s.Table.Name); err != nil {
		return explain(err)
	}

	properties := stored{Revision: s.State.Revision, State: s.State.Data}.properties()
	if s.AwaitsRanges {
		properties[tables.LoadingProperty] = "true"
	}
	return explain(t.create(ctx, s.Table, properties, nil))
}

// makeRoomFor drops a table with the revision 0, which counts as none. It returns replica.ErrConflict if another table has the name.
func (t *Target) makeRoomFor(ctx context.Context, name replica.Name) error {
	left, err := t.catalog.Load(ctx, name.String(), icebergtable.MainBranch)
	if errors.Is(err, tables.ErrNoSuchTable) {
		return nil
	} else if err != nil {
		return err
	}

	if s, isOurs, err := storedIn(left); err != nil || !isOurs || s.Revision != 0 {
		return errors.Join(replica.ErrConflict, err)
	}
	return t.catalog.Drop(ctx, name.String())
}

// create creates an empty table. renamed is the table whose rows it is going to get, or nil.
func (t *Target) create(ctx context.Context, of *replica.Table, properties map[string]string, renamed *tables.Table) (err error) {
	columns, identifiers := columnsOf(of, 0, func(replica.Column) (iceberg.NestedField, bool) { return iceberg.NestedField{}, false })
	d := tables.Definition{Schema: iceberg.NewSchemaWithIdentifiers(0, identifiers, columns...), Properties: properties}
	if d.Spec, d.Order, err = t.firstLayout(of, d.Schema, renamed); err != nil {
		return err
	}

	maps.Copy(properties, t.options.Properties)
	if decided := layoutProperty(of.Arrangement); decided != "" {
		properties[tables.LayoutProperty] = decided
	}
	if err = t.catalog.CreateNew(ctx, of.Name.String(), d); errors.Is(err, tables.ErrTableExists) {
		return replica.ErrConflict
	} else if err != nil || !t.catalog.CanRename() {
		return err
	}

	created, err := t.catalog.Load(ctx, of.Name.String(), icebergtable.MainBranch)
	if err != nil {
		return err
	}
	return created.LeaveSharedFolder(ctx)
}

// partitionFieldsOf returns those partition fields of a table that another schema has the columns for, by their names.
func partitionFieldsOf(t *tables.Table, other *iceberg.Schema) (fields []rows.PartitionField) {
	spec := t.Spec()
	for _, field := range spec.Fields() {
		name, _ := t.Schema().FindColumnName(field.FirstSourceID())
		column, exists := other.FindFieldByName(name)
		namesake, isTaken := other.FindFieldByName(field.Name)
		if exists && field.Transform.CanTransform(column.Type) && (!isTaken || namesake.ID == column.ID) {
			fields = append(fields, rows.PartitionField{Column: name, Name: field.Name, Transform: field.Transform})
		}
	}
	return fields
}

// Stage empties the staging branch, and gives it the schema. Columns keep their ids where they can, so partitions and sort orders stay valid.
func (t *Target) Stage(ctx context.Context, s *replica.Step) error {
	return t.commitStep(ctx, s.Table, s, func(c *commit) error {
		if err := checkPrepared(s, c.table.Main()); err != nil {
			return err
		}
		if !c.table.HasBranches() {
			return &replica.BlockedError{Err: errors.New("a resync needs a branch of the table, which Nessie does not have. " +
				"Drop the table in the catalog, and it is loaded again")}
		}

		columns, identifiers := columnsOf(s.Table, c.table.Metadata().LastColumnID(), func(of replica.Column) (iceberg.NestedField, bool) {
			return tables.ColumnNamed(c.table.Table.Schema(), of.Name)
		})
		c.Schema = c.table.NewSchema(identifiers, columns)
		if err := c.table.CheckRefs(c.Schema); err != nil {
			return err
		}
		return c.removeAll(ctx)
	})
}

// Swap gives the main branch the rows and the columns of the staging branch.
func (t *Target) Swap(ctx context.Context, s *replica.Step) error {
	if s.Scope != nil {
		return t.commitStep(ctx, s.Table, s, func(c *commit) error { return c.replaceScope(ctx, s) })
	}

	staged := *s.Table
	staged.IsStaged = true
	return t.commitColumns(ctx, &staged, s, func(c *commit) error {
		if c.Publishes = true; c.table.Head() == nil {
			return errNoStaging
		}

		staged := c.table.Schema()
		if own := ownColumns(c.table, s); len(own) > 0 {
			emptied, err := t.namesWithValues(ctx, c.table, own)
			if err != nil {
				return err
			}
			c.Schema = c.table.NewSchema(staged.IdentifierFieldIDs, append(staged.Fields(), own...))
			c.table, s.EmptiedColumns = c.table.WithSchema(c.Schema), emptied
		}
		if err := c.table.CheckRefs(c.table.Schema()); err != nil {
			return err
		}
		return c.repartition(ctx, s.Table)
	})
}

// repartition plans to write the staged rows again if they are not in the partitions that the table is going to have.
func (c *commit) repartition(ctx context.Context, of *replica.Table) error {
	c.Spec = new(c.table.PublishedSpec())
	contents, err := c.table.Contents(ctx)
	if err != nil {
		return err
	}

	isMisplaced := func(f *tables.File) bool { return int(f.SpecID()) != c.Spec.ID() }
	if len(c.table.SpecsToRemove(c.table.Schema())) == 0 || !slices.ContainsFunc(contents.All(), isMisplaced) {
		return nil
	}
	return c.rewriteAll(ctx, of, nil)
}

// rewriteAll plans to replace each row by what change returns for it. With nil, it only writes the rows again.
func (c *commit) rewriteAll(ctx context.Context, of *replica.Table, change func(rows.Row) rows.Row) error {
	contents, err := c.table.Contents(ctx)
	if err != nil {
		return err
	}

	layout, err := layoutOf(c.table, of)
	if err != nil {
		return err
	}
	if change == nil {
		change = func(row rows.Row) rows.Row { return row }
	}

	c.Removed = contents.All()
	return c.addAll(ctx, layout, func(add func(rows.Row) error) error {
		return c.scan(ctx, c.table, layout, func(_ *tables.File, _ uint32, row rows.Row) error { return add(change(row)) })
	})
}

var errNoStaging = fmt.Errorf("%w: somebody has removed its branch %s", replica.ErrNeedsLoad, tables.StagingBranch)

// Alter changes the schema, if Iceberg can read the files with the new one. To fill a new column it rewrites them, since
// only format version 3 has defaults, and not all readers apply those. It also rewrites them to erase a column.
func (t *Target) Alter(ctx context.Context, s *replica.Step) error {
	fill, err := targetrows.Filler(s)
	if err != nil {
		return err
	}

	return t.commitColumns(ctx, s.Table, s, func(c *commit) error {
		if err := checkPrepared(s, c.table); err != nil {
			return err
		}

		lastID := c.table.Metadata().LastColumnID()
		formerName := func(of replica.Column) (name string, existed bool) {
			i := slices.IndexFunc(s.From.Columns, func(was replica.Column) bool { return was.ID == of.ID })
			if i < 0 {
				return "", false
			}
			return s.From.Columns[i].Name, true
		}

		columns, identifiers := columnsOf(s.Table, lastID, func(of replica.Column) (iceberg.NestedField, bool) {
			name, existed := formerName(of)
			column, exists := tables.ColumnNamed(c.table.Schema(), name)
			return column, existed && exists
		})
		for i, of := range s.Table.Columns {
			if _, existed := formerName(of); existed && columns[i].ID > lastID {
				return fmt.Errorf("%w: Iceberg can't give column %s the type %s", replica.ErrNeedsLoad, of.Name, of.Native)
			}
		}

		own := ownColumns(c.table, s)
		c.Schema = c.table.NewSchema(identifiers, append(columns, own...))
		if before := c.table.Misfits(c.table.Schema()); slices.ContainsFunc(c.table.Misfits(c.Schema), func(id int) bool {
			return !slices.Contains(before, id)
		}) {
			return fmt.Errorf("%w: a partition field loses its column, or a column gets its name", replica.ErrNeedsLoad)
		}

		if fill == nil && !s.Erases {
			return nil
		}
		if lost, err := t.namesWithValues(ctx, c.table, own); err != nil {
			return err
		} else if len(lost) > 0 {
			return s.LosesColumns(lost)
		}
		c.table, c.ErasesColumns = c.table.WithSchema(c.Schema), s.Erases
		return c.rewriteAll(ctx, s.Table, fill)
	})
}
