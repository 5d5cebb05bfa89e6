package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/mysql/internal/captures"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
)

// PrepareRead implements [sourcedb.TableReader].
func (s *stream) PrepareRead(r sourcedb.TableRead) (sourcedb.ReadFunc, error) {
	definition := s.tables.Catalog.Table(schema.FromCDC(r.Table))
	if definition == nil {
		return nil, tablescan.ErrChanged
	}

	// The values that are replaced were counted when they were sent.
	options := s.tables.OptionsFor(definition)
	options.OnNotice, options.OnFailure = nil, func(string, error) error { return nil }
	capture, err := captures.NewCapture(s.settings, definition, s.tables.RulesOf(definition), options, s.source.schema)
	if err != nil {
		return nil, err
	}

	first := s.conn
	return func(ctx context.Context, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
		return withAnother(ctx, first, func(conn *server.Conn) error {
			return readTable(ctx, r, &tableScan{conn: conn, capture: capture}, emit)
		})
	}, nil
}

// withAnother calls work with a new connection to the same server, which is aborted if ctx ends meanwhile.
func withAnother(ctx context.Context, first *server.Conn, work func(*server.Conn) error) error {
	conn, err := first.Another(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Abort)()
	return work(conn)
}

// PrepareKeySearch implements [sourcedb.KeySearcher].
func (s *stream) PrepareKeySearch(r sourcedb.TableRead, n int) (func(context.Context) (sourcedb.Bound, error), error) {
	definition := s.tables.Catalog.Table(schema.FromCDC(r.Table))
	if definition == nil {
		return nil, tablescan.ErrChanged
	}
	i := definition.Column(r.RangeColumn)
	if i < 0 || len(definition.Key) == 0 || definition.Column(definition.Key[0]) != i {
		return nil, sourcedb.ErrNoRanges
	}
	if c := definition.Columns[i]; c.IsNullable || !slices.Contains(comparableTypes[table.Int64], c.Type) {
		return nil, sourcedb.ErrNoRanges
	}

	first := s.conn
	return func(ctx context.Context) (key sourcedb.Bound, err error) {
		err = withAnother(ctx, first, func(conn *server.Conn) error {
			chunker, err := server.NewChunker(conn, definition, definition.Key[:1], rangeCondition(r))
			if err == nil && n == 0 {
				key, err = chunker.HighestKey(conn)
			} else if err == nil {
				key, err = chunker.NextBound(conn, server.Range{}, n)
			}
			return explainRead(conn, definition, err)
		})
		return key, err
	}, nil
}

func rangeCondition(r sourcedb.TableRead) string {
	return r.RangeCondition(tablestream.MySQL, server.QuoteName)
}

// filteredScan is a scan whose chunks end with the rows that meet its filter.
type filteredScan struct{ *tableScan }

func (s filteredScan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	return s.chunker.Where(s.filter).NextBound(s.conn, server.Range{After: within.After, Last: within.Last}, rows)
}

func readTable(ctx context.Context, r sourcedb.TableRead, scan *tableScan, emit func(*sourcedb.Table, *sourcedb.Row) error) (err error) {
	conn, definition := scan.conn, scan.capture.Definition
	if scan.chunker, err = server.NewChunker(conn, definition, definition.Key, ""); err != nil {
		return explainRead(conn, definition, err)
	}
	if r.NeedsStreamed {
		if err := conn.AwaitVisible(); err != nil {
			return err
		}
	}

	if scan.filter = lookupCondition(r, scan.capture, scan.chunker); scan.filter == "" {
		if scan.filter = rangeCondition(r); !r.IsOneChunk(definition.Key) {
			return explainRead(conn, definition, cdc.ReadChunks(ctx, filteredScan{scan}, r.ChunkRows, emit))
		}
	}
	err = scan.Read(ctx, sourcedb.Chunk{}, emit)
	if slices.Contains(refusalsOfLookups, server.Code(err)) {
		return sourcedb.ErrLookupRefused
	}
	return explainRead(conn, definition, err)
}

// refusalsOfLookups are the errors for a text that the character set of its column lacks.
var refusalsOfLookups = []uint16{
	mysql.ER_CANT_AGGREGATE_2COLLATIONS, mysql.ER_CANT_AGGREGATE_3COLLATIONS, mysql.ER_CANT_AGGREGATE_NCOLLATIONS,
	3854, 3988, // ER_CANNOT_CONVERT_STRING and ER_IMPOSSIBLE_STRING_CONVERSION
}

// explainRead returns the result of a read, unless the table no longer has the definition that it was read with.
func explainRead(conn *server.Conn, definition *schema.Table, readErr error) error {
	switch {
	case server.IsMissing(readErr), server.Code(readErr) == mysql.ER_BAD_FIELD_ERROR:
		return tablescan.ErrChanged
	case readErr != nil:
		return readErr
	}

	present, err := conn.DefinitionOf(definition.ID)
	if server.IsMissing(err) || err == nil && !definition.ReadsLike(present.Table) {
		return errors.Join(tablescan.ErrChanged, err)
	}
	return err
}

// comparableTypes are the types of columns whose values can be found by the texts of a kind.
var comparableTypes = map[table.Kind][]string{
	table.Int64:     {"tinyint", "smallint", "mediumint", "int", "bigint"},
	table.Decimal:   {"decimal", "bigint"},
	table.String:    {"char", "varchar", "tinytext", "text", "mediumtext", "longtext"},
	table.Enum:      {"enum"},
	table.UUID:      {"uuid"},
	table.Bytes:     {"binary", "varbinary"},
	table.Date:      {"date"},
	table.Timestamp: {"datetime"},
	table.Instant:   {"timestamp"},
}

// lookupCondition returns the condition for the rows that a read needs, or "" if it has to read all.
func lookupCondition(r sourcedb.TableRead, c *captures.Capture, chunker *server.Chunker) string {
	lookup, names := r.Lookup(func(name string, t *table.Type) bool {
		kind, i := t.Kind, c.Definition.Column(name)
		if kind.IsInteger() {
			kind = table.Int64
		}
		mayUseServerZone := kind == table.Instant && c.Values.HasComputedColumns()
		return i >= 0 && slices.Contains(comparableTypes[kind], c.Definition.Columns[i].Type) && !mayUseServerZone
	})
	if lookup == nil {
		return ""
	}

	var quoted []string
	for _, name := range names {
		quoted = append(quoted, server.QuoteName(name))
	}
	values := lookup.List(func(i int, text string) string {
		return literalOf(lookup.Types[i], text, chunker.CollationOf(names[i]))
	})
	return "(" + strings.Join(quoted, ", ") + ") IN (" + values + ")"
}

// literalOf returns a string in the collation of its column, since MariaDB converts none in a list of rows.
func literalOf(t *table.Type, text, collation string) string {
	charset, _, _ := strings.Cut(collation, "_")
	switch {
	case t.Kind.IsNumber():
		return text
	case t.Kind == table.Bytes:
		return "x'" + text + "'"
	case t.Kind.HasDate():
		return server.QuoteText(strings.Replace(strings.TrimSuffix(text, "Z"), "T", " ", 1))
	case charset == "utf8mb4" || charset == "":
		return fmt.Sprintf("_utf8mb4 x'%x'", text)
	}
	return fmt.Sprintf("CONVERT(_utf8mb4 x'%x' USING %s) COLLATE %s", text, server.QuoteName(charset), server.QuoteName(collation))
}

// Dialect implements [sourcedb.DialectNamer].
func (*task) Dialect() string { return tablestream.MySQL }
