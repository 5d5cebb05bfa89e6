package batches

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// WithOriginals puts the originals of a row in the places of their values, and returns the layout for that row.
func (l *Layout) WithOriginals(values []connectapi.Value, originals tablestream.Originals) *Layout {
	const maxLayouts = 256

	var id []byte
	for o := range originals.All() {
		values[o.Column] = connectapi.NewValue(connectapi.BytesSchema, o.Data)
		id = fmt.Appendln(id, o.Column, o.Form, o.Loss)
	}

	if l.forOriginals[string(id)] == nil {
		if l.forOriginals == nil || len(l.forOriginals) >= maxLayouts {
			l.forOriginals = map[string]*Layout{}
		}
		l.forOriginals[string(id)] = l.deriveFor(originals)
	}
	return l.forOriginals[string(id)]
}

func (l *Layout) deriveFor(originals tablestream.Originals) *Layout {
	encoders := slices.Clone(l.Encoders)
	for i, e := range encoders {
		if o, exists := originals.Of(e.Field().Index); exists {
			encoders[i] = e.ForOriginal(o)
		}
	}

	if slices.ContainsFunc(encoders, func(e *cells.Encoder) bool { return e.Column().IsLenient }) {
		for i, e := range encoders {
			encoders[i] = e.RefusingNull()
		}
	}
	return new(NewLayout(l.Shape.Table, encoders, l.Shape.KeyCount))
}

// InModeFor runs the statements for rows of a shape. If a strict sql_mode would refuse their originals, it is off
// meanwhile, as it is while a dump is restored. [Transaction.checkWarnings] keeps the other columns strict.
func (tx *Transaction) InModeFor(ctx context.Context, shape *catalog.Shape, run func() error) error {
	const lenient = "SET @penstock_mode = @@sql_mode, sql_mode = 'ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO'"

	if countLenient(shape) == 0 {
		return run()
	}
	if err := tx.ExecAll(ctx, lenient); err != nil {
		return err
	}
	return errors.Join(run(), tx.ExecAll(ctx, "SET sql_mode = @penstock_mode"))
}

// maxLenientCells limits the cells of one statement that may cause a warning. By default, MariaDB lists 64 warnings.
const maxLenientCells = 24

// countLenient returns how many columns of a shape have cells that a strict sql_mode would refuse.
func countLenient(shape *catalog.Shape) (count int) {
	for _, c := range shape.Columns {
		if c.IsLenient {
			count++
		}
	}
	return count
}

// checkWarnings returns the error that a strict sql_mode would have made of the last statement, were it not for its
// lenient cells. Without that mode, the server cuts or replaces any value that does not fit its column, and only warns.
func (tx *Transaction) checkWarnings(ctx context.Context, shape *catalog.Shape) error {
	const dataException = "22000"

	warnings, err := sqldb.Texts(ctx, tx, "SHOW WARNINGS")
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		level, message := warning[0], warning[2]
		code, _ := strconv.ParseUint(warning[1], 10, 16)
		if level != "Note" && !isExpectedWarning(shape, code, message) {
			return &mysql.MySQLError{Number: uint16(code), SQLState: [5]byte([]byte(dataException)), Message: message}
		}
	}

	var count int
	if err := tx.QueryRowContext(ctx, "SHOW COUNT(*) WARNINGS").Scan(&count); err != nil {
		return err
	}
	if count > len(warnings) {
		return fmt.Errorf(
			"the server lists only %d of its %d warnings, so it may have changed a value. Raise its max_error_count",
			len(warnings), count)
	}
	return nil
}

// isExpectedWarning reports whether a warning is about the text of the statement, or about one of its lenient cells.
func isExpectedWarning(shape *catalog.Shape, code uint64, message string) bool {
	const deprecatedSyntax, deprecatedFeature, invalidBytes = 1287, 1681, 1300 // only an original has invalid bytes
	if code == deprecatedSyntax || code == deprecatedFeature || code == invalidBytes {
		return true
	}

	// In every language of the server, the column is the last name in quotes.
	message = message[:strings.LastIndexAny(message, "'`")+1]
	return slices.ContainsFunc(shape.Columns, func(c *cells.Column) bool {
		return c.IsLenient && (strings.HasSuffix(message, "'"+c.Name+"'") || strings.HasSuffix(message, "`"+c.Name+"`"))
	})
}
