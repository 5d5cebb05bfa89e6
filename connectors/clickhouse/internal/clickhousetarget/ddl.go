package clickhousetarget

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
	"github.com/penstockio/penstock/connectors/internal/inflight"
)

const (
	idPrefix  = "penstock:" // begins the comment of a column (I2)
	hashIndex = ownPrefix + "row_hash"
)

// Create implements [replica.Target].
func (t *Target) Create(ctx context.Context, s *replica.Step) error {
	version, err := t.begin(ctx, s)
	if err != nil {
		return err
	}
	if err := t.store(ctx, s.Table.Name, s.State, version); err != nil {
		return err
	}
	return t.create(ctx, s.Table)
}

func (t *Target) create(ctx context.Context, of *replica.Table) error {
	var parts []string
	for _, c := range of.Columns {
		parts = append(parts, definitionOf(c))
	}
	if hash := of.ColumnWith(replica.RoleHash); hash != nil {
		parts = append(parts, fmt.Sprintf("INDEX %s %s TYPE bloom_filter GRANULARITY 1", hashIndex, server.Quote(hash.Name)))
	}
	if commentFor(of.Arrangement) == "" {
		return t.client.CreateTable(ctx, nameOf(of), parts, keyOf(of))
	}

	for _, index := range lookupIndexes(of) {
		parts = append(parts, "INDEX "+index)
	}
	return t.client.CreateReplacing(ctx, nameOf(of), parts, clausesFor(of, of.Arrangement))
}

func definitionOf(c replica.Column) string {
	return server.Quote(c.Name) + " " + c.Native + " COMMENT " + server.Literal(idPrefix+c.ID)
}

// Stage implements [replica.Target].
func (t *Target) Stage(ctx context.Context, s *replica.Step) error {
	return t.step(ctx, s, func(uint64) error {
		if err := t.dropStagingTable(ctx, s.Table.Name); err != nil {
			return err
		}
		if s.Table.IsPrepared {
			return t.stagePrepared(ctx, s)
		}

		live, err := t.readLiveTable(ctx, s.Table.Name)
		if err != nil {
			return err
		}
		if live.hasOwnClauses && live.isSortedLike(s.Table) {
			return t.stageLike(ctx, s, live)
		}

		if err := t.create(ctx, s.Table); err != nil {
			return err
		}
		return t.copyIndexes(ctx, s.Table.Name)
	})
}

func (t *Target) dropStagingTable(ctx context.Context, name replica.Name) error {
	return t.client.Exec(ctx, "DROP TABLE IF EXISTS "+t.client.Table(stagingName(name))+" SETTINGS max_table_size_to_drop = 0")
}

// copyIndexes copies a table's data skipping indexes to its staging table, except those that do not suit the new columns.
// It copies none if the user may not list them.
func (t *Target) copyIndexes(ctx context.Context, name replica.Name) error {
	indexes, err := t.client.Query(ctx, "SELECT name, expr, type_full, toString(granularity) FROM system.data_skipping_indices WHERE "+
		t.isTable("table", name.Table))
	for _, index := range indexes {
		err := t.client.Exec(ctx, fmt.Sprintf("ALTER TABLE %s ADD INDEX IF NOT EXISTS %s (%s) TYPE %s GRANULARITY %s",
			t.client.Table(stagingName(name)), server.Quote(index[0]), index[1], index[2], index[3]))
		if connectapi.KindOf(err) == connectapi.Transient {
			return err
		}
	}
	if server.IsDenied(err) {
		return nil
	}
	return err
}

// Swap implements [replica.Target].
func (t *Target) Swap(ctx context.Context, s *replica.Step) error {
	name := s.Table.Name
	return t.step(ctx, s, func(uint64) error {
		request, cancel := inflight.WithGrace(ctx)
		defer cancel()
		exchange := "EXCHANGE TABLES " + t.client.Table(name.Table) + " AND " + t.client.Table(stagingName(name))
		if err := t.client.Exec(request, exchange); err != nil {
			return err
		}
		return t.dropStagingTable(ctx, name)
	})
}

// Rename implements [replica.Target].
func (t *Target) Rename(ctx context.Context, s *replica.Step) error {
	from, to := s.From.Name, s.Table.Name
	version, err := t.begin(ctx, s)
	if err != nil {
		return err
	}
	if err := t.store(ctx, to, s.State, version); err != nil {
		return err
	}

	if err := t.dropStagingTable(ctx, from); err != nil {
		return err
	}
	if err := t.client.Exec(ctx, "RENAME TABLE "+t.client.Table(from.Table)+" TO "+t.client.Table(to.Table)); err != nil {
		return err
	}
	return t.store(ctx, from, replica.State{}, version)
}

// describe returns the columns of a table with their names and types, and with ids if they have some.
func (t *Target) describe(ctx context.Context, name string) (columns []replica.Column, err error) {
	rows, err := t.client.Query(ctx, "SELECT name, type, comment, toString(is_in_sorting_key) FROM system.columns WHERE "+t.isTable("table", name))
	for _, row := range rows {
		c := replica.Column{Name: row[0], Native: row[1], IsKey: row[3] == "1"}
		if id, hasID := strings.CutPrefix(row[2], idPrefix); hasID {
			c.ID = id
		}
		columns = append(columns, c)
	}
	return columns, err
}

// Alter implements [replica.Target]. The columns of a sorting key can get neither another name nor another type.
func (t *Target) Alter(ctx context.Context, s *replica.Step) error {
	if s.Table.IsPrepared {
		return t.step(ctx, s, func(uint64) error { return t.alterPrepared(ctx, s) })
	}

	alterations := s.Alterations()
	for _, a := range alterations {
		if a.From != nil && a.From.IsKey {
			return fmt.Errorf("%w: ClickHouse can't alter the column %s of its key", replica.ErrNeedsLoad, a.From.Name)
		}
	}
	defaults, err := defaultsFor(s)
	if err != nil {
		return err
	}

	return t.step(ctx, s, func(uint64) error {
		if err := t.freeAlteredColumns(ctx, s); err != nil {
			return err
		}
		present, err := t.describe(ctx, nameOf(s.Table))
		if err != nil {
			return err
		}
		commands, err := commandsFor(alterations, present, defaults)
		if err != nil {
			return err
		}
		return t.alter(ctx, s.Table, commands)
	})
}

// defaultsFor returns the clauses that give older rows the values of a step's fills, by the IDs of their columns. ClickHouse
// evaluates a default when it reads a part that lacks the column, so it rewrites nothing.
func defaultsFor(s *replica.Step) (map[string]string, error) {
	clauses := map[string]string{}
	for c, v := range s.Fills() {
		text, err := server.TextOf(c.Type)(nil, v)
		switch c.Type.Kind {
		case table.Bytes:
			text = v.Encoded()
		case table.Timestamp, table.Instant:
			text = bytes.TrimSuffix(text, []byte("Z"))
		case table.Float32, table.Float64: // ClickHouse may round others wrongly when it parses them
			if _, err = strconv.ParseInt(string(text), 10, 24); string(text) == "-0" {
				err = strconv.ErrRange
			}
		}

		if err != nil {
			return nil, fmt.Errorf("%w: the value of the new column %s can't be a default", replica.ErrNeedsLoad, c.Name)
		}
		clauses[c.ID] = fmt.Sprintf(" DEFAULT CAST(unhex('%x'), %s)", text, server.Literal(c.Native))
	}
	return clauses, nil
}

// alter runs commands of ALTER TABLE one by one.
func (t *Target) alter(ctx context.Context, of *replica.Table, commands []string) error {
	for _, command := range commands {
		if err := t.client.Exec(ctx, "ALTER TABLE "+t.client.Table(nameOf(of))+" "+command); err != nil {
			return err
		}
	}
	return nil
}

// commandsFor returns the commands of ALTER TABLE for what is not yet done of some alterations (I2). The server may still be
// running a command of the task before, so a column that is present may be gone by the time of its command.
func commandsFor(alterations []replica.Alteration, present []replica.Column, defaults map[string]string) ([]string, error) {
	find := func(id string) int {
		return slices.IndexFunc(present, func(c replica.Column) bool { return c.ID == id })
	}
	rename := func(from, to string) string {
		return "RENAME COLUMN IF EXISTS " + server.Quote(from) + " TO " + server.Quote(to)
	}

	var first, renames, last []string
	for _, a := range alterations {
		switch {
		case a.To == nil:
			if i := find(a.From.ID); i >= 0 {
				first = append(first, "DROP COLUMN IF EXISTS "+server.Quote(present[i].Name))
			} else if slices.ContainsFunc(present, func(c replica.Column) bool { return c.Name == a.From.Name && c.ID == "" }) {
				first = append(first, "DROP COLUMN IF EXISTS "+server.Quote(a.From.Name)) // somebody has changed its comment
			}
			continue
		case a.From == nil:
			if find(a.To.ID) < 0 {
				added := *a.To
				added.Native += defaults[added.ID]
				last = append(last, "ADD COLUMN "+definitionOf(added))
			}
			continue
		case find(a.To.ID) < 0:
			return nil, fmt.Errorf("%w: somebody has dropped the column %s, or changed its comment", replica.ErrNeedsLoad, a.From.Name)
		}

		now := present[find(a.To.ID)]
		isWanted := func(other replica.Alteration) bool {
			return other.From != nil && other.To != nil && other.To.Name == now.Name
		}
		if now.Name != a.To.Name && slices.ContainsFunc(alterations, isWanted) { // as when two columns swap their names
			temporary := ownPrefix + now.ID
			first, now.Name = append(first, rename(now.Name, temporary)), temporary
		}
		if now.Name != a.To.Name {
			renames = append(renames, rename(now.Name, a.To.Name))
		}
		if now.Native != a.To.Native {
			last = append(last, "MODIFY COLUMN "+definitionOf(*a.To))
		}
	}
	return slices.Concat(first, renames, last), nil
}
