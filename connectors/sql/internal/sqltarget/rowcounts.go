package sqltarget

import (
	"context"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// HasRows implements [replica.RowChecker].
func (r *Target) HasRows(ctx context.Context, t *replica.Table, count int64) (bool, error) {
	found, err := sqldb.List(ctx, r.DB, fmt.Sprintf("SELECT 'found' FROM %s LIMIT 1 OFFSET %d", r.Quoted(t), count-1))
	return len(found) > 0, r.Explain(err)
}

// FindEmpty implements [replica.Grouper].
func (r *Target) FindEmpty(ctx context.Context, tables []*replica.Table) (areEmpty []bool, _ error) {
	var checks []string
	for _, t := range tables {
		checks = append(checks, "COALESCE((SELECT 'found' FROM "+r.Quoted(t)+" LIMIT 1), 'empty')")
	}

	rows, err := sqldb.Texts(ctx, r.DB, "SELECT "+strings.Join(checks, ", "))
	if len(rows) == 0 {
		return nil, err
	}
	for _, result := range rows[0] {
		areEmpty = append(areEmpty, result == "empty")
	}
	return areEmpty, nil
}
