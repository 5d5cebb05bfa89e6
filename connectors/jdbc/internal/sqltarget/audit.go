package sqltarget

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// Releases without originals stored null, or a nearby value, for each value that a field could not represent. The audit
// searches a table for traces of that. In a table with the full schema, null in a column that is NOT NULL in the source
// is proof. All other traces could be the source's own values.

var _ replica.Auditor = (*Target)(nil)

// auditTime limits how long the search of one table holds up the others.
const auditTime = 5 * time.Second

// Fidelity implements [replica.Auditor].
func (r *Target) Fidelity() string {
	if r.DB.Dialect == sqldb.SQLite || r.DB.IsOceanBase() {
		return ""
	}
	return "originals"
}

// trace is what a changed value may have left in a column.
type trace struct {
	condition string // of SQL, with # for the column
	text      string // follows the name of the column
	isProof   bool
}

// Audit implements [replica.Auditor].
func (r *Target) Audit(ctx context.Context, t *replica.Table, _ string) (finding *replica.Finding, _ error) {
	record, err := r.full.ReadRecord(ctx, r.DB, t.Name)
	if err != nil {
		return nil, err
	}

	searchCtx, cancel := context.WithTimeout(ctx, auditTime)
	defer cancel()

	for _, c := range t.Columns {
		trace := r.traceIn(t, c, record.Structure)
		if trace.condition == "" || finding != nil && !trace.isProof {
			continue
		}

		condition := strings.ReplaceAll(trace.condition, "#", r.DB.Dialect.Quote(c.Name))
		found, err := sqldb.Texts(searchCtx, r.DB, "SELECT 'found' FROM "+r.Quoted(t)+" WHERE "+condition+" LIMIT 1")
		switch {
		case errors.Is(searchCtx.Err(), context.DeadlineExceeded) && ctx.Err() == nil:
			return &replica.Finding{Text: "column " + c.Name + " could not be searched in time", IsUncertain: true}, nil
		case err != nil && store.IsTransient(ctx, err):
			return nil, r.Explain(err)
		case len(found) > 0: // the next write reports any other error
			finding = &replica.Finding{
				Code:        replica.CodeValueReplaced,
				Text:        "column " + c.Name + trace.text,
				IsUncertain: !trace.isProof,
			}
		}

		if finding != nil && !finding.IsUncertain {
			break
		}
	}
	return finding, nil
}

// traceIn returns the trace to look for in a column, which is zero if its values are stored as before. The structure may be nil.
func (r *Target) traceIn(t *replica.Table, c replica.Column, s *tablestream.Structure) trace {
	details, kind := s.Column(c.Source), c.Type.Kind
	if c.LacksOriginals && details != nil && !ddl.CanWrite(c.Type, details.Type) {
		return trace{"# IS NOT NULL", " has values that are not of the type " + details.Type, true}
	}
	if c.Source == "" || r.FormsOf(t, c) == "" {
		return trace{}
	}

	isRequired := t.IsFull && details != nil && details.IsNotNull
	_, hasScale := c.Type.Schema.Parameter("__debezium.source.column.scale")

	if r.DB.Dialect.IsMySQL() {
		switch isFromMySQL := kind.HasDate() && !hasScale && c.Type.SourceType() != ""; {
		case !isFromMySQL:
			return trace{}
		case c.IsKey:
			return trace{"# = '1970-01-01'", " has 1970-01-01, which may stand for a zero date", false}
		}
		return trace{"# IS NULL", " has null, which may stand for a zero date", isRequired}
	}

	switch {
	case kind == table.JSON && t.IsFull && details != nil && strings.HasSuffix(details.Type, "[]"):
		return trace{"true", " has JSON in the place of arrays", true}
	case kind == table.Array && hasScale:
		return trace{"# IS NOT NULL", " has arrays, whose lower bounds were dropped", false}
	case kind == table.Decimal && c.Type.SourceType() == "NUMERIC":
		return trace{"# IS NULL", " has null, which may stand for NaN or infinity", isRequired}
	}
	return trace{}
}
