package rowwriter

import (
	"context"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// UnlessStagingIsOutdated turns the rejection of a row into ErrNeedsLoad if the user has altered the prepared table since its load
// began. The staging table still has the former types, so it would go on refusing the row. Other errors are returned unchanged.
func (w *Writer) UnlessStagingIsOutdated(ctx context.Context, t *replica.Table, cause error) error {
	if !t.IsStaged || !t.IsPrepared || !table.IsRejection(cause) {
		return cause
	}

	prepared, staged := w.typesIn(ctx, w.SQLName(t.Name)), w.typesIn(ctx, w.NameOf(t))
	for _, c := range t.Columns {
		name := strings.ToLower(c.Name)
		preparedType, stagedType := prepared[name], staged[name]
		if preparedType != "" && stagedType != "" && !strings.EqualFold(preparedType, stagedType) {
			return fmt.Errorf("%w: somebody has altered its column %s", replica.ErrNeedsLoad, c.Name)
		}
	}
	return cause
}

// typesIn returns the types that a staging table would get from the columns of a table, by their names in lower case. It returns
// none after an error, since the caller has a better one to report.
func (w *Writer) typesIn(ctx context.Context, name sqldb.TableName) map[string]string {
	description, _ := w.DB.Describe(ctx, w.DB, name)
	collations, err := w.Dialect.Collations(ctx, w.DB, name)
	if description == nil || err != nil {
		return nil
	}

	types := map[string]string{}
	for _, c := range description.Columns {
		types[strings.ToLower(c.Name)] = w.Dialect.TypeLike(cells.NewColumn(w.DB.Dialect, c), collations)
	}
	return types
}
