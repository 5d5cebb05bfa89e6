package schema

import (
	"cmp"
	"fmt"
	"maps"
)

// operation is a step of a Definition. For example, RENAME TABLE has one for each pair of names.
type operation interface {
	apply(c *Catalog) ([]Change, error)
}

// createTable has neither a definition nor another table to copy if its columns come from a query.
type createTable struct {
	id          TableID
	ifNotExists bool
	definition  *alteration
	like        TableID
	partitions  *partitionClause
}

func (o createTable) apply(c *Catalog) ([]Change, error) {
	mayExist := c.Table(o.id) != nil || c.forgotten[c.dialect.fold(o.id)]
	if o.ifNotExists && mayExist {
		return nil, nil
	}

	definition, original := o.definition, &Table{Charset: inheritedCharset}
	if definition == nil {
		definition, original = &alteration{dialect: c.dialect, isCopy: true}, c.Table(o.like)
	}
	if original == nil {
		return c.forget(o.id), nil
	}

	t, err := definition.apply(original.cloneAs(o.id), c.databaseCharset(o.id.Database))
	if err != nil {
		return nil, fmt.Errorf("creating table %s: %w", o.id, err)
	}

	t.Partitioning = t.Partitioning.after(o.partitions)
	return c.commit(Change{Type: Create, ID: o.id, Table: t}), nil
}

type alterTable struct {
	id         TableID
	alteration *alteration
	statement  *Statement
}

func (o alterTable) apply(c *Catalog) ([]Change, error) {
	old := c.Table(o.id)
	if old == nil {
		c.Remove(o.id)
		return c.forget(cmp.Or(o.alteration.newID, o.id)), nil
	}

	t, err := o.alteration.apply(old, c.databaseCharset(o.id.Database))
	if err != nil {
		return nil, fmt.Errorf("altering table %s: %w", o.id, err)
	}

	if p := old.Partitioning; p != nil && !isSameName(o.statement.OldName(p.Column), p.Column) {
		t.Partitioning = nil
	}
	t.Partitioning = t.Partitioning.after(o.statement.partitions)
	return c.commit(changeBetween(old, t)), nil
}

type renameTable struct {
	from, to TableID
	ifExists bool
}

func (o renameTable) apply(c *Catalog) ([]Change, error) {
	old := c.Table(o.from)
	if old == nil {
		c.Remove(o.from)
		if o.ifExists && c.Table(o.to) != nil { // the statement would have failed if there had been a table to rename
			return nil, nil
		}

		return c.forget(o.to), nil
	}

	return c.commit(changeBetween(old, old.cloneAs(o.to))), nil
}

func changeBetween(old, t *Table) Change {
	change := Change{Type: Alter, ID: t.ID, Table: t}
	if old.ID != t.ID {
		change.PreviousID = old.ID
	}

	return change
}

type dropTable struct {
	id TableID
}

func (o dropTable) apply(c *Catalog) ([]Change, error) {
	return c.commit(Change{Type: Drop, ID: o.id}), nil
}

// dropSequence leaves a table of that name alone. The server logs the statement all the same.
type dropSequence struct {
	id TableID
}

func (o dropSequence) apply(c *Catalog) ([]Change, error) {
	if t := c.Table(o.id); t != nil && !t.IsSequence {
		return nil, nil
	}

	return dropTable(o).apply(c)
}

// setDatabase creates or alters a database.
type setDatabase struct {
	name        string
	charset     string
	ifNotExists bool
}

func (o setDatabase) apply(c *Catalog) ([]Change, error) {
	if o.ifNotExists && (c.databaseCharset(o.name) != "" || len(c.tablesIn(o.name)) > 0) {
		return nil, nil
	}

	c.SetDatabase(o.name, o.charset)

	return nil, nil
}

type dropDatabase struct {
	name string
}

func (o dropDatabase) apply(c *Catalog) ([]Change, error) {
	c.SetDatabase(o.name, "")
	maps.DeleteFunc(c.forgotten, func(id TableID, _ bool) bool { return id.Database == c.dialect.foldName(o.name) })

	var changes []Change
	for _, t := range c.tablesIn(o.name) {
		changes = append(changes, c.commit(Change{Type: Drop, ID: t.ID})...)
	}

	return changes, nil
}
