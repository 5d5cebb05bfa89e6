package sink

import (
	"context"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// makeOffer notes which formats the writer of the present commit takes.
func (s *rangeSession) makeOffer(ctx context.Context, l *replica.Load) error {
	s.offer = load.Offer{Exact: true, PrefersKeyOrder: s.traits.PrefersKeyOrder}
	_, s.offer.Columns = s.ranges.(replica.ColumnWriter)

	w, isNative := s.ranges.(replica.NativeWriter)
	if !isNative {
		return nil
	}
	if l.MayOverlap {
		s.offer.Obstacle = "its ranges replace rows"
		return nil
	}

	format, err := w.NativeFormat(ctx, s.table.encoder.SourceCount())
	if errors.Is(err, errors.ErrUnsupported) {
		s.offer.Obstacle = err.Error()
		return nil
	}
	s.offer.Native, s.offer.NeedsNoHashes = format, l.Table.ColumnWith(replica.RoleHash) == nil
	return err
}

// Offer implements [load.Offerer].
func (s *rangeSession) Offer() load.Offer { return s.offer }

// addColumns writes the vectors in a message. If the target can't store them unchanged, they are converted to encoded
// rows, so that their values are replaced and reported in the usual way.
func (s *rangeSession) addColumns(ctx context.Context, number int64, message []byte) error {
	b, l := &s.vectors.Batch, s.table.encoder
	if err := s.vectors.Decode(message); err != nil {
		return err
	}

	if w, takesColumns := s.ranges.(replica.ColumnWriter); takesColumns && l.Fit(&s.fitted, b) {
		s.fitted.Vectors = append(s.fitted.Vectors, s.ownVectors(b.Rows)...)
		if err := s.checkIDs(number); err != nil {
			return err
		}
		return w.AddColumns(ctx, number, &s.fitted)
	}

	var fields []*connectapi.Schema
	for _, c := range l.Shape.Columns[:l.SourceCount()] {
		fields = append(fields, c.Schema.Schema)
	}
	rows, err := b.AppendRows(nil, fields)
	if err != nil {
		return err
	}
	return s.addRows(ctx, number, load.Rows{Data: rows})
}

func (s *rangeSession) addNative(ctx context.Context, number int64, rows load.Rows) error {
	w, isNative := s.ranges.(replica.NativeWriter)
	if !isNative || s.offer.Native.Name == "" || !s.offer.NeedsNoHashes {
		return errors.New("the table takes no native rows now")
	}

	own := &columns.Batch{Rows: rows.Count, Vectors: s.ownVectors(rows.Count)}
	if err := s.checkIDs(number); err != nil {
		return err
	}
	return w.AddNative(ctx, number, rows.Data, own)
}

// ownVectors counts some loaded rows, and returns their values in the columns that the source does not have.
func (s *rangeSession) ownVectors(rows int) []columns.Vector {
	state, l := &s.table.state, s.table.encoder
	state.Rows += int64(rows)

	s.own.Reset()
	if s.own.Vectors == nil {
		for _, c := range l.Columns[l.SourceCount():] {
			s.own.Vectors = append(s.own.Vectors, columns.NewVector(c.Type, false))
		}
	}

	op := []byte{byte(streamformat.Read)}
	constants := map[replica.Role]int64{
		replica.RoleTime:       s.began.Millis,
		replica.RoleDeleted:    0,
		replica.RoleGeneration: state.Generation,
	}
	if stamp := state.RangeStamp(); stamp != 0 {
		constants[replica.RoleSyncedAt] = int64(stamp)
	}
	for i, c := range l.Columns[l.SourceCount():] {
		v := &s.own.Vectors[i]
		if c.Role == replica.RoleHash {
			l.AppendHashes(v, &s.vectors.Batch)
			continue
		}

		constant, isConstant := constants[c.Role]
		for range rows {
			switch {
			case isConstant:
				v.AppendNumber(constant)
			case c.Role == replica.RoleID:
				state.LastID++
				v.AppendNumber(state.LastID)
			case c.Role == replica.RoleOp:
				v.AppendBytes(op)
			default:
				v.AppendNull()
			}
		}
	}
	return s.own.Vectors
}

// checkIDs returns an error if the rows of a range have got the numbers of the next one.
func (s *rangeSession) checkIDs(number int64) error {
	t := s.table
	if isKeyed := len(t.encoder.Shape.SourceKey) > 0; isKeyed && number > 0 && t.state.LastID > s.firstID(number+1) {
		return fmt.Errorf("%w: a range has more than %d rows", replica.ErrNeedsLoad, tablestate.IDsPerRange)
	}
	return nil
}
