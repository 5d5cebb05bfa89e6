package main

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
)

// target implements table.Target.
type target struct{ db *sql.DB }

// NativeType maps a type to one of SQLite. TEXT holds every value exactly, so it is what a column is widened to.
func (target) NativeType(t *table.Type, existing string) (string, error) {
	native := "TEXT"
	switch {
	case t.Kind == table.Bool, t.Kind.IsInteger() && !t.IsUnsigned:
		native = "INTEGER"
	case t.Kind == table.Float32, t.Kind == table.Float64:
		native = "REAL"
	case t.Kind == table.Bytes:
		native = "BLOB"
	}

	switch existing {
	case "", native:
		return native, nil
	case "BLOB":
		return "", fmt.Errorf("no type holds both bytes and %s", t)
	}
	return "TEXT", nil
}

// Describe returns the columns and the key of a table, or nil if there is none.
func (s target) Describe(ctx context.Context, name string) (*table.Definition, error) {
	rows, err := s.db.QueryContext(ctx, "SELECT name, type, pk > 0 FROM pragma_table_info(?)", name)
	if err != nil {
		return nil, classify(err)
	}
	defer func() { _ = rows.Close() }()

	d := &table.Definition{Name: name}
	for rows.Next() {
		var c table.Column
		var isKey bool
		if err := rows.Scan(&c.Name, &c.Native, &isKey); err != nil {
			return nil, err
		}
		if d.Columns = append(d.Columns, c); isKey {
			d.Key = append(d.Key, c.Name)
		}
	}

	if len(d.Columns) == 0 {
		return nil, classify(rows.Err())
	}
	return d, classify(rows.Err())
}

// Create creates a table.
func (s target) Create(ctx context.Context, d *table.Definition) error {
	var parts []string
	for _, c := range d.Columns {
		parts = append(parts, quote(c.Name)+" "+c.Native)
	}
	if len(d.Key) > 0 {
		parts = append(parts, "PRIMARY KEY ("+list(d.Key, "#", ", ")+")")
	}
	return s.exec(ctx, fmt.Sprintf("CREATE TABLE %s (%s)", quote(d.Name), strings.Join(parts, ", ")))
}

// Alter adds a column. SQLite can't change a type, so a wider column replaces the old one.
func (s target) Alter(ctx context.Context, name string, a table.Alteration) error {
	alter, column := "ALTER TABLE "+quote(name), quote(a.Name)
	if a.From == "" {
		return s.exec(ctx, alter+" ADD "+column+" "+a.Native)
	}

	return s.exec(ctx,
		alter+" ADD _wider "+a.Native,
		"UPDATE "+quote(name)+" SET _wider = "+column,
		alter+" DROP "+column,
		alter+" RENAME _wider TO "+column)
}

// Truncate removes all rows.
func (s target) Truncate(ctx context.Context, name string) error {
	return s.exec(ctx, "DELETE FROM "+quote(name))
}

// Close closes the database.
func (s target) Close(context.Context) error {
	return s.db.Close()
}
