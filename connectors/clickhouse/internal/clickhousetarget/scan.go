package clickhousetarget

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// maxListBytes keeps a query with a list of values below the server's max_query_size.
const maxListBytes = 200 << 10

// CheckColumns implements [replica.Scanner].
func (t *Target) CheckColumns(ctx context.Context, of *replica.Table, columns []replica.Column) error {
	present, err := t.describe(ctx, nameOf(of))
	if err != nil {
		return err
	}
	if len(present) == 0 {
		return tablescan.ErrMissing
	}

	for _, c := range columns {
		found := columnNamed(present, c.Name)
		if isRight := found != nil && (found.Native == c.Native || of.IsPrepared && fits(c, found.Native)); !isRight {
			return fmt.Errorf("%w: it has no column %s of the type %s", tablescan.ErrAltered, c.Name, c.Native)
		}
	}
	return nil
}

// NoteDetails implements [replica.Scanner]. Arrays, maps and structs are stored as JSON.
func (t *Target) NoteDetails(_ context.Context, _ *replica.Table, columns []replica.Column) error {
	for i, c := range columns {
		kept := table.KeepsAllButSpaces
		if c.Type.Kind == table.JSON {
			kept = table.KeepsAll
		}
		columns[i].Type = c.Type.WithDetails(kept)
	}
	return nil
}

// Scan implements [replica.Scanner]. The server applies the filter as far as it is about integers.
func (t *Target) Scan(
	ctx context.Context, of *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	condition := ""
	if lookup := f.Lookup(func(_ int, t *table.Type) bool { return t.Kind.IsInteger() }); lookup != nil {
		var names []string
		for _, i := range lookup.Columns {
			names = append(names, columns[i].Name)
		}
		if list := lookup.List(func(_ int, digits string) string { return digits }); len(list) <= maxListBytes {
			condition = fmt.Sprintf(" AND (%s) IN (%s)", server.List(names), list)
		}
	}

	var row tablescan.Row
	codecs := codecsOf(columns)
	return t.client.Stream(ctx, "SELECT "+castList(columns)+" "+t.fromRowsOf(of)+condition, func(in *bufio.Reader) error {
		row.Reset()
		for i := range codecs {
			switch data, err := codecs[i].read(in); {
			case err != nil:
				return brokenResult(err)
			case data == nil:
				row.AddNull()
			default:
				row.Add(codecs[i].appendCanonical(row.Buffer(), data))
			}
		}
		return emit(&row)
	})
}

// castList returns the expressions for columns. They have the expected types, even if somebody alters the table.
func castList(columns []replica.Column) string {
	casts := make([]string, len(columns))
	for i, c := range columns {
		casts[i] = "CAST(" + server.Quote(c.Name) + " AS " + c.Native + ")"
	}
	return strings.Join(casts, ", ")
}

func brokenResult(err error) error {
	return connectapi.Retry(fmt.Errorf("reading rows from ClickHouse: %w", err), 0)
}

// Find implements [replica.Target].
func (t *Target) Find(ctx context.Context, of *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	const hashesOfQuery = 4000
	columns := []replica.Column{*of.ColumnWith(replica.RoleHash), *of.ColumnWith(replica.RoleID)}
	query, codecs := "SELECT "+castList(columns)+" "+t.fromRowsOf(of), codecsOf(columns)
	if mark := of.ColumnWith(replica.RoleDeleted); mark != nil {
		query += " AND NOT ifNull(" + server.Quote(mark.Name) + ", false)"
	}

	found := map[string][]int64{}
	readRow := func(in *bufio.Reader) error {
		hash, err := codecs[0].read(in)
		if err != nil {
			return brokenResult(err)
		}
		id, err := codecs[1].read(in)
		if err != nil {
			return brokenResult(err)
		}
		if ids := found[string(hash)]; len(ids) < wanted[string(hash)] {
			found[string(hash)] = append(ids, integerOf(id))
		}
		return nil
	}

	for hashes := range slices.Chunk(slices.Collect(maps.Keys(wanted)), hashesOfQuery) {
		most := 0
		for i, hash := range hashes {
			most, hashes[i] = max(most, wanted[hash]), server.Literal(hash)
		}

		err := t.client.Stream(ctx, fmt.Sprintf("%s AND %s IN (%s) LIMIT %d BY %[2]s",
			query, server.Quote(columns[0].Name), strings.Join(hashes, ","), most), readRow)
		if err != nil {
			return nil, unlessChanged(err)
		}
	}
	return found, nil
}

// HasRows implements [replica.RowChecker]. Deleted and replaced rows count too, until the server has merged them.
func (t *Target) HasRows(ctx context.Context, of *replica.Table, count int64) (bool, error) {
	return t.client.Search(ctx, fmt.Sprintf("FROM %s HAVING count() >= %d", t.client.Table(nameOf(of)), count))
}
