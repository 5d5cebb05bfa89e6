package sqltarget

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// FormsOf implements [replica.OriginalKeeper].
func (r *Target) FormsOf(t *replica.Table, c replica.Column) tablestream.Forms {
	switch {
	case store.IsConverted(c):
		return ""
	case t.IsPrepared && !t.IsFallback:
		return r.Dialect.PreparedForms(t, c)
	}
	return r.Dialect.OriginalForms(t, c)
}

// CompareExactly implements [replica.OriginalKeeper].
func (r *Target) CompareExactly(
	ctx context.Context, t *replica.Table, d *tablestream.Definition, columns []replica.Column,
) error {
	if !r.Dialect.ComparesExactlyWith(d.Dialect) || t.IsPrepared && !t.IsFallback {
		return nil
	}

	present, err := r.DescribeScanned(ctx, t)
	if err != nil {
		return err
	}

	for i, of := range d.Columns {
		c := &columns[i]

		// A copied column is neither hashed nor computed.
		isCopied := c.Type.SourceType() != "" && of.NeedsOriginals == replica.NeedsOriginals(c.Type)
		switch found := present.Columns[c.Name]; {
		case found == nil || !isCopied || store.IsConverted(*c):
		case t.IsFallback && !replica.NeedsOriginals(c.Type) && !cells.HasSameKind(r.DB.Dialect, c.Native, found):
		default:
			c.Forms = r.Dialect.ComparedForms(t, *c, found, r.FormsOf(t, *c))
		}
	}
	return nil
}

// exactScan adds the exact texts to the rows of a scan.
type exactScan struct {
	hasForms []bool          // nil if no column has any
	cells    []int           // for each column, the place of its selection
	decoders []cells.Decoder // nil: the exact text is the canonical one
}

// newExactScan completes the selections and the decoders of a scan for its columns with forms.
func (r *Target) newExactScan(
	present *catalog.Table, columns []replica.Column, selected []string, decoders []cells.Decoder,
) (scan exactScan, _ []string) {
	scan = exactScan{make([]bool, len(columns)), make([]int, len(columns)), make([]cells.Decoder, len(columns))}
	for i, c := range columns {
		scan.hasForms[i] = c.Forms != "" && present.Columns[c.Name] != nil
		if !scan.hasForms[i] {
			continue
		}

		selection, decode := cells.ExactReading(r.DB.Dialect, c.Type, present.Columns[c.Name])
		if tablescan.HasOnlyExactTexts(c.Type, c.Forms) {
			selected[i], decoders[i] = selection, decode
			continue
		}

		scan.cells[i], scan.decoders[i] = i, decode
		if decode != nil && selection != selected[i] {
			scan.cells[i], selected = len(selected), append(selected, selection)
		}
	}
	return scan, selected
}

func (s exactScan) addTo(row *tablescan.Row, stored [][]byte) {
	if s.hasForms == nil {
		return
	}

	row.SetExact(s.hasForms, func(dst []byte, column int) []byte {
		if s.decoders[column] == nil {
			return append(dst, row.Text(column)...)
		}
		return s.decoders[column](dst, stored[s.cells[column]])
	})
}

// Releases without originals stored null, or a nearby value, for each value that a field could not represent. The audit
// searches a table for traces of that. In a table with the full schema, null in a column that is NOT NULL in the source
// is proof. All other traces could be the source's own values.

// auditTime limits how long the search of one table holds up the others.
const auditTime = 5 * time.Second

// Audit implements [replica.Auditor].
func (r *Target) Audit(ctx context.Context, t *replica.Table, _ string) (finding *replica.Finding, _ error) {
	record, err := r.Full.ReadRecord(ctx, r.DB, t.Name)
	if err != nil {
		return nil, err
	}

	searchCtx, cancel := context.WithTimeout(ctx, auditTime)
	defer cancel()

	for _, c := range t.Columns {
		trace := r.traceIn(t, c, record.Structure)
		if trace.Condition == "" || finding != nil && !trace.IsProof {
			continue
		}

		condition := strings.ReplaceAll(trace.Condition, "#", r.Quote(c.Name))
		found, err := sqldb.Texts(searchCtx, r.DB, "SELECT 'found' FROM "+r.Quoted(t)+" WHERE "+condition+" LIMIT 1")
		switch {
		case errors.Is(searchCtx.Err(), context.DeadlineExceeded) && ctx.Err() == nil:
			return &replica.Finding{Text: "column " + c.Name + " could not be searched in time", IsUncertain: true}, nil
		case err != nil && store.IsTransient(ctx, err):
			return nil, r.Explain(err)
		case len(found) > 0: // the next write reports any other error
			finding = &replica.Finding{
				Code:        replica.CodeValueReplaced,
				Text:        "column " + c.Name + trace.Text,
				IsUncertain: !trace.IsProof,
			}
		}

		if finding != nil && !finding.IsUncertain {
			break
		}
	}
	return finding, nil
}

// traceIn returns the trace to look for in a column, which is zero if its values are stored as before. The structure may be nil.
func (r *Target) traceIn(t *replica.Table, c replica.Column, s *tablestream.Structure) dialect.Trace {
	details := s.Column(c.Source)
	if c.LacksOriginals && details != nil && !ddl.CanWrite(c.Type, details.Type) {
		return dialect.Trace{Condition: "# IS NOT NULL", Text: " has values that are not of the type " + details.Type, IsProof: true}
	}
	if c.Source == "" || r.FormsOf(t, c) == "" {
		return dialect.Trace{}
	}
	return r.Dialect.TraceIn(t, c, details)
}
