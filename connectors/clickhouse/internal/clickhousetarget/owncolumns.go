package clickhousetarget

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// LostColumns implements [replica.OwnColumnChecker]. A loaded row has the default of each own column, so only other values are lost.
// A column that the server computes gets its values again.
func (t *Target) LostColumns(ctx context.Context, s *replica.Step) (lost []string, _ error) {
	if err := t.checkOwnObjects(ctx, s); err != nil {
		return nil, err
	}

	const query = "SELECT name, default_kind, default_expression, comment FROM system.columns WHERE "
	name := s.From.Name.Table
	rows, err := t.client.Query(ctx, query+t.isTable("table", name))
	if err != nil {
		return nil, err
	}

	var names []string
	for _, row := range rows {
		names = append(names, row[0])
	}
	for _, column := range s.OwnColumns(names) {
		row := rows[slices.Index(names, column)]
		kind, initial, comment := row[1], row[2], row[3]
		isOfSink := column == server.VersionColumn || column == server.DeletedColumn || strings.HasPrefix(comment, idPrefix)
		if isComputed := kind != "" && kind != "DEFAULT" || strings.Contains(initial, "("); isOfSink || isComputed {
			continue
		}

		quoted := server.Quote(column)
		initial = cmp.Or(initial, "defaultValueOfArgumentType("+quoted+")")
		differs := fmt.Sprintf(" AND toString(tuple(%s)) != toString(tuple(CAST(%s, toTypeName(%[1]s))))", quoted, initial)
		hasValues, err := t.client.Search(ctx, t.fromRowsOf(s.From)+differs)
		if err != nil {
			return nil, err
		}
		if hasValues {
			lost = append(lost, column)
		}
	}
	return lost, nil
}
