package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// followSkippedRenames makes masks and exclusions follow the renames that the offset was moved over. last is where the
// history ends, and now has the definitions at the offset.
//
// It goes by the statements that were skipped. If these can't be read, it returns an error if the names before and after
// suggest that a hidden column was uncovered.
func (t *task) followSkippedRenames(ctx context.Context, last anchor, now *schema.Catalog) error {
	before, err := t.history.load(ctx, t.host, t.conn, last.id)
	if errors.Is(err, errHistoryLost) {
		return nil
	}
	if err != nil || !t.settings.hidesColumnIn(before) {
		return err
	}

	if last, err = t.firstInLog(ctx, []anchor{last}); err != nil {
		return err
	}
	if last.id == "" || t.conn.Order.IsBefore(t.offset.position, last.position) {
		return t.settings.checkVanishedColumns(before, now)
	}

	skipped, err := t.conn.ChangesBetween(ctx, last.position, t.offset.position)
	if server.IsDamage(err) {
		return t.settings.checkVanishedColumns(before, now)
	}
	if err != nil {
		return err
	}

	replay := &tables{catalog: before, settings: t.settings, driver: t.driver, status: t.status}
	for _, statement := range skipped {
		definitions := replay.definitionsOf(statement)
		changes, _ := before.Apply(statement) // as in the stream, its tables are forgotten if it fails
		ancestries, err := replay.followStatement(statement, definitions, changes)
		if err != nil {
			return err
		}
		now.PutAncestries(ancestries...)
	}
	return nil
}

func (s *settings) hidesColumnIn(catalog *schema.Catalog) bool {
	return s.HidesColumns() && slices.ContainsFunc(catalog.Tables(), func(table *schema.Table) bool {
		return slices.ContainsFunc(table.ColumnNames(), s.rulesIn(catalog, table).Hides)
	})
}

// columnID names a column.
type columnID struct {
	table schema.TableID
	name  string
}

func (c columnID) String() string {
	return c.table.String() + "." + c.name
}

// checkVanishedColumns returns an error if a hidden column is gone, and no column that may be its successor is hidden.
// That is a new column in the same table, or one of the same name in a new table.
func (s *settings) checkVanishedColumns(before, now *schema.Catalog) error {
	added := slices.DeleteFunc(columnsOnlyIn(now, before), func(c columnID) bool { return !s.captures(c.table) })

	for _, gone := range columnsOnlyIn(before, now) {
		key := s.rulesIn(before, before.Table(gone.table)).HidingKey(gone.name)
		if key == "" {
			continue
		}

		mayBeSuccessor := func(c columnID) bool {
			if now.Table(gone.table) != nil {
				return c.table == gone.table
			}
			return c.name == gone.name && before.Table(c.table) == nil
		}
		isHiddenSuccessor := func(c columnID) bool {
			return mayBeSuccessor(c) && s.rulesIn(now, now.Table(c.table)).Hides(c.name)
		}

		if i := slices.IndexFunc(added, isHiddenSuccessor); i >= 0 {
			added = slices.Delete(added, i, i+1) // it stands for one column only
		} else if i := slices.IndexFunc(added, mayBeSuccessor); i >= 0 {
			return connectapi.ConfigError(key, fmt.Errorf("at the new offset, column %s may be called %s, which would be "+
				"sent in clear. Make %s hide that name, or stop hiding the old one if it was dropped or may be seen",
				gone, added[i], key))
		}
	}
	return nil
}

// columnsOnlyIn returns the columns of a catalog that another one does not have.
func columnsOnlyIn(catalog, other *schema.Catalog) []columnID {
	var columns []columnID
	for _, table := range catalog.Tables() {
		namesake := other.Table(table.ID)
		for _, column := range table.Columns {
			if namesake == nil || namesake.Column(column.Name) < 0 {
				columns = append(columns, columnID{table.ID, column.Name})
			}
		}
	}
	return columns
}
