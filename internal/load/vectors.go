package load

import (
	"context"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A reader sends the texts of embeddings, and the lane fills in their vectors before the writers get the rows. A model may be far
// slower than any database, so such ranges begin small. A lane that would have to wait for long returns its range. The vectors that
// were made by then are stored, so the next attempt gets further.
const firstVectorRows, maxVectorRows = 500, 20_000

// Fill passes encoded rows to emit with their vectors, in parts that are valid during the call. It returns the conditions about
// their texts. An error that is no [Failure] counts as ModelFailed.
type Fill func(
	ctx context.Context, d *tablestream.Definition, rows []byte, emit func(rows []byte) error,
) ([]connectapi.Condition, error)

func (l *load) hasVectors() bool {
	return l.table.description != nil && l.table.description.WithVectors != nil
}

// writeWithVectors passes all pieces of a job to the targets.
func (w *laneWriter) writeWithVectors(j *job) *Failure {
	if w.Fill == nil {
		return Fail(ModelFailed, errors.New("a model, which this worker can't call"))
	}
	if err := j.WithVectors.Seal(); err != nil {
		return Fail(SourceFailed, err)
	}

	var taken time.Duration
	for p := range j.pieces {
		began := time.Now()
		err := w.fillPiece(j, p.data)
		w.recycle(p) // the writers have got copies
		taken += time.Since(began)

		if err != nil && j.ctx.Err() != nil {
			return Fail(Released, errRevoked)
		} else if err != nil {
			return failureOf(err, ModelFailed)
		}
	}

	j.report.Seconds = max(j.report.Seconds, taken.Seconds())
	return nil
}

func (w *laneWriter) fillPiece(j *job, data []byte) error {
	m, err := decode(data)
	if err != nil {
		return err
	}

	message := append([]byte(nil), data[:len(data)-len(m.rows)]...)
	header := len(message)
	conditions, err := w.Fill(j.ctx, j.WithVectors, m.rows, func(rows []byte) error {
		message, w.outcome.HasWritten = append(message[:header], rows...), true
		if _, failure := w.sendToAll(j.ctx, message, writeTimeout); failure != nil {
			return failure
		}
		return nil
	})
	w.conditions = append(w.conditions, conditions...)
	return err
}
