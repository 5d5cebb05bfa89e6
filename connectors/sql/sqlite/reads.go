package sqlite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablesource"
)

// listOf puts each of some columns into a format, and joins the results.
func listOf(columns []string, format, separator string) string {
	var parts []string
	for _, name := range columns {
		parts = append(parts, fmt.Sprintf(format, quote(name)))
	}
	return strings.Join(parts, separator)
}

// within returns the condition for a range, whose keys are literals that SQLite has made. SQLite allows null in a primary key.
// Such rows are in the first range, so that their table fails and does not silently lack them.
func within(t tablesource.Table, r tablesource.Range) string {
	key, condition := "("+listOf(t.Key, "%s", ", ")+")", "1"
	if r.Last != nil {
		condition = key + " <= (" + strings.Join(r.Last, ", ") + ")"
	}

	switch {
	case r.After != nil:
		condition += " AND " + key + " > (" + strings.Join(r.After, ", ") + ")"
	case r.Last != nil:
		condition += " OR " + listOf(t.Key, "%s IS NULL", " OR ")
	}
	return condition
}

func (s *session) NextKey(ctx context.Context, t tablesource.Table, after tablesource.Key, rows int) (tablesource.Key, error) {
	key, err := s.texts(ctx, "SELECT "+listOf(t.Key, "quote(%s)", ", ")+s.from(t.Name)+" WHERE "+
		within(t, tablesource.Range{After: after})+" ORDER BY "+listOf(t.Key, "%s", ", ")+" LIMIT 1 OFFSET ?", rows-1)
	if err != nil {
		return nil, cmp.Or(s.checkColumns(ctx, t), err)
	}
	return key, nil
}

func (s *session) checkColumns(ctx context.Context, t tablesource.Table) error {
	present, err := s.Describe(ctx, t.Name)
	if err == nil && !slices.Equal(namesOf(present), namesOf(t)) {
		return tablesource.ErrChanged
	}
	return err
}

func namesOf(t tablesource.Table) (names []string) {
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	return names
}

func (s *session) Read(ctx context.Context, t tablesource.Table, r tablesource.Range, emit func(tablesource.Row) error) error {
	if r.After == nil {
		if err := s.checkKeysStayDistinct(ctx, t); err != nil {
			return cmp.Or(s.checkColumns(ctx, t), err)
		}
	}
	return s.readWhere(ctx, t, emit, within(t, r))
}

// checkKeysStayDistinct returns an error if a wider type makes two keys equal, as it does with 1 and '1'.
func (s *session) checkKeysStayDistinct(ctx context.Context, t tablesource.Table) error {
	isWidenedKey := func(c tablesource.Column) bool {
		return slices.Contains(t.Key, c.Name) && slices.Contains(c.Wider, c.Schema)
	}
	if !slices.ContainsFunc(t.Columns, isWidenedKey) {
		return nil
	}

	found, err := s.texts(ctx, "SELECT 1"+s.from(t.Name)+" WHERE "+listOf(t.Key, "%s NOTNULL", " AND ")+
		" GROUP BY "+listOf(t.Key, "CAST(%s AS BLOB)", ", ")+" HAVING count(*) > 1 LIMIT 1")
	if len(found) > 0 {
		return errors.New("two of its keys differ only in their types, as 1 and '1' do, so they would be equal in a target. " +
			"Change one of them, or copy the table without a key: name it under queries, with a SELECT of all its rows")
	}
	return err
}

func (s *session) readWhere(
	ctx context.Context, t tablesource.Table, emit func(tablesource.Row) error, condition string, args ...any,
) (err error) {
	if _, err := s.conn.ExecContext(ctx, "SAVEPOINT reading"); err != nil { // a transaction, unless the session is in one
		return explain(err)
	}
	defer func() {
		_, releaseErr := s.conn.ExecContext(context.WithoutCancel(ctx), "RELEASE reading")
		err = cmp.Or(err, releaseErr)
	}()
	if err := s.checkColumns(ctx, t); err != nil {
		return err
	}

	// The plus hides the declared type from the driver, which would parse the texts in a column of dates.
	query := "SELECT " + listOf(namesOf(t), "+%s", ", ") + s.from(t.Name) + " WHERE " + condition
	return s.each(ctx, func(values []any) error {
		if err := fitRow(t.Columns, values); err != nil {
			return err
		}
		return emit(values)
	}, query, args...)
}

// Highest ignores the texts of times that are in the future in all time zones. One such row would hide all later changes.
func (s *session) Highest(ctx context.Context, t tablesource.Table, column string) (string, error) {
	const query = "SELECT max(%[1]s)%[2]s WHERE (%[1]s GLOB '????-*' AND julianday(%[1]s) > julianday('now', '+14 hours')) IS NOT 1"
	highest, err := s.textIn(ctx, t, fmt.Sprintf(query, quote(column), s.from(t.Name)))
	if _, isText := cursorValue(highest).(string); !isText || err != nil {
		return highest, err
	}

	// All numbers sort before all texts, so one text would hide the later numbers. A read from the highest number on has both.
	number, err := s.HighestBelow(ctx, t, column, "")
	return cmp.Or(number, highest), err
}

func (s *session) HighestBelow(ctx context.Context, t tablesource.Table, column, limit string) (string, error) {
	return s.textIn(ctx, t, "SELECT max("+quote(column)+")"+s.from(t.Name)+" WHERE "+quote(column)+" < ?", cursorValue(limit))
}

// textIn returns the only value of a query of a table.
func (s *session) textIn(ctx context.Context, t tablesource.Table, query string, args ...any) (string, error) {
	found, err := s.texts(ctx, query, args...)
	if err != nil {
		return "", cmp.Or(s.checkColumns(ctx, t), err)
	}
	return strings.Join(found, ""), nil
}

func (s *session) ReadFrom(ctx context.Context, t tablesource.Table, column, lowest string, emit func(tablesource.Row) error) error {
	return s.readWhere(ctx, t, emit, quote(column)+" >= ?", cursorValue(lowest))
}

// cursorValue returns a number as a number, since a column without a type orders all numbers before all texts. Padded digits
// stay a text, which would sort elsewhere without its zeros.
func cursorValue(text string) any {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && textOf(n) == text {
		return n
	}
	isPadded := strings.HasPrefix(text, "0") && !strings.HasPrefix(text, "0.")
	if f, err := strconv.ParseFloat(text, 64); err == nil && !isPadded {
		return f
	}
	return text
}

func (s *session) IsIndexed(ctx context.Context, t tablesource.Table, column string) (bool, error) {
	const query = "SELECT c.name FROM pragma_index_list(?) i, pragma_index_info(i.name) c WHERE c.seqno = 0 AND NOT i.partial"
	first, err := s.texts(ctx, query, t.Name.Table)
	return slices.Contains(first, column) || slices.Index(t.Key, column) == 0, err
}
