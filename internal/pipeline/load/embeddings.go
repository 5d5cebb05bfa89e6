package load

import (
	"bytes"
	"context"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A reader sends the texts of embeddings, and the copier fills in their vectors before the writers get the rows. A model may be far
// slower than any database, so such ranges begin small. A copier that would have to wait for long returns its range. The vectors that
// were made by then are stored, so the next attempt gets further.
const firstVectorRows, maxVectorRows = 500, 20_000

// A model only gets the texts of the calls of [Fill] that are under way. If these calls have few rows, most of the model's concurrent
// requests stay unused.
const (
	// fillBytes is the size at which a copier stops collecting rows for a call. One piece has only a few dozen long texts.
	fillBytes = 4 << 20

	// vectorRangeStretch is how many times longer than other ranges a range with vectors should take. No range is faster than one
	// request. So with a model that needs a second for a request, ranges that aim for one second would shrink to their minimum.
	vectorRangeStretch = 3

	// vectorWriteStretch is the same for the time in which targets take the rows, which a search index does slowly if they have vectors.
	// The targets are idle at the start of each range, until the model has embedded its first rows.
	vectorWriteStretch = 10
)

// Fill passes encoded rows to emit with their vectors, in parts that are valid during the call. It returns the conditions about
// their texts. An error that is no [Failure] counts as ModelFailed.
type Fill func(
	ctx context.Context, d *tablestream.Definition, rows Rows, emit func(rows []byte) error,
) ([]connectapi.Condition, error)

func (l *load) hasVectors() bool {
	return l.description != nil && l.description.WithVectors != nil
}

// writeWithVectors passes all pieces of a job to the targets.
func (w *copierWriter) writeWithVectors(j *job) *Failure {
	if w.Fill == nil {
		return Fail(ModelFailed, errors.New("a model, which this worker can't call"))
	}
	if err := j.WithVectors.Seal(); err != nil {
		return Fail(SourceFailed, err)
	}

	var taken, writing time.Duration
	for {
		message, header, err := w.joinPieces(j)
		if err == nil && len(message) == 0 {
			break
		}
		if err == nil {
			began := time.Now()
			err = w.fillRows(j, message[:header], message[header:], &writing)
			taken += time.Since(began)
		}

		if err != nil && j.ctx.Err() != nil {
			return Fail(Released, errRevoked)
		} else if err != nil {
			return failureOf(err, ModelFailed)
		}
	}

	stretched := (taken-writing)/vectorRangeStretch + writing/vectorWriteStretch
	j.report.Seconds = max(j.report.Seconds, stretched.Seconds())
	return nil
}

// joinPieces returns one message with the rows of the next pieces of a job, and the length of its part before the rows. The message
// is empty after the last piece. The rows are copied, since the reader may be waiting for the memory of the pieces. A
// reader gives all pieces of a range with vectors the same operation.
func (w *copierWriter) joinPieces(j *job) (message []byte, header int, _ error) {
	for p := range j.pieces {
		m, err := decode(p.data)
		if err == nil && message == nil {
			message, header = bytes.Clone(p.data), len(p.data)-len(m.rows)
		} else if err == nil {
			message = append(message, m.rows...)
		}
		w.recycle(p)

		if err != nil || len(message) >= fillBytes {
			return message, header, err
		}
	}
	return message, header, nil
}

// fillRows sends rows with their vectors to the targets, in messages that begin with a header. It adds the time that the targets
// take to writing.
func (w *copierWriter) fillRows(j *job, header, rows []byte, writing *time.Duration) error {
	m, err := decode(header)
	if err != nil {
		return err
	}

	message := bytes.Clone(header)
	conditions, err := w.Fill(j.ctx, j.WithVectors, Rows{Data: rows, HasOriginals: m.op == opRowsWithOriginals}, func(filled []byte) error {
		began := time.Now()
		defer func() { *writing += time.Since(began) }()

		message, w.outcome.HasWritten = append(message[:len(header)], filled...), true
		if _, failure := w.sendToAll(j.ctx, message, writeTimeout); failure != nil {
			return failure
		}
		return nil
	})
	w.conditions = append(w.conditions, conditions...)
	return err
}
