package embedding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/wait"
)

// A filler asks for the vectors of a chunk of rows at once. It asks for several chunks ahead, so that the model has work while a
// target takes the earlier ones. These limits bound the memory for that.
const (
	maxChunkRows, maxChunkBytes, maxChunkTextBytes = 256, 512 << 10, 256 << 10
	minChunksAhead, maxChunksAhead                 = 8, 64
)

// loadPatience is how long a copier waits for a model before it turns to other tables.
const loadPatience = 10 * time.Second

// Filler puts vectors into the rows of a pipeline.
type Filler struct {
	Embed     Call
	RowsAhead int // how many texts the busiest model takes at once
}

// row is a row with vectors.
type row struct {
	fields  []byte
	texts   []tablestream.VectorText
	results []Result // for each text

	originals tablestream.Originals // of a row in a range
}

func readRow(d *tablestream.Definition, in *connectapi.Reader) (*row, error) {
	fields, texts, err := d.ReadVectorTexts(in)
	if err != nil {
		return nil, fmt.Errorf("reading a row of table %s: %w", d.Name, err)
	}
	return &row{fields: fields, texts: texts, results: make([]Result, len(texts))}, nil
}

func (r *row) append(dst []byte) []byte {
	dst = append(dst, r.fields...)
	for i, result := range r.results {
		if result.State == Pending || result.State == Obsolete {
			dst = tablestream.VectorText{}.Append(dst)
		} else {
			dst = streamformat.AppendVector(dst, r.texts[i].Hash, result.Vector)
		}
	}
	return dst
}

// chunk is some rows whose vectors are asked for together.
type chunk struct {
	rows []*row
	done chan struct{}
	wait atomic.Pointer[modelWait]
}

// modelWait says what the next rows wait for.
type modelWait struct {
	Wait
	model string
}

func (w modelWait) String() string {
	return fmt.Sprintf("model %s: %s", w.model, cmp.Or(w.Reason, "it is still embedding earlier texts"))
}

// filling is one call of a filler.
type filling struct {
	Filler
	definition *tablestream.Definition
	isUrgent   bool

	// watch is called a few times a second while rows wait, with how long they have waited in all. Its error ends the filling.
	watch  func(w modelWait, waited time.Duration) error
	waited time.Duration
}

// fill calls emit with all rows in their order, as soon as they have their results.
func (f *filling) fill(ctx context.Context, rows []*row, emit func([]*row) error) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	chunks, started := f.split(rows), 0
	for i, c := range chunks {
		ahead := min(max(2*f.RowsAhead/len(chunks[0].rows), minChunksAhead), maxChunksAhead)
		for ; started < min(i+ahead, len(chunks)); started++ {
			next := chunks[started]
			running.Go(func() { f.resolve(ctx, next) })
		}

		if err := f.await(ctx, c); err != nil {
			return err
		}
		if err := emit(c.rows); err != nil {
			return err
		}
	}
	return nil
}

func (f *filling) split(rows []*row) (chunks []*chunk) {
	maxRows := min(max(maxChunkBytes/max(f.definition.VectorBytes(), 1), 1), maxChunkRows)
	for len(rows) > 0 {
		count := 0
		for size := 0; count < min(len(rows), maxRows) && size < maxChunkTextBytes; count++ {
			for _, t := range rows[count].texts {
				size += len(t.Text)
			}
		}
		chunks, rows = append(chunks, &chunk{rows: rows[:count], done: make(chan struct{})}), rows[count:]
	}
	return chunks
}

func (f *filling) await(ctx context.Context, c *chunk) error {
	const watchInterval = 200 * time.Millisecond
	for {
		began := time.Now()
		select {
		case <-c.done:
			f.waited += time.Since(began)
			return ctx.Err()
		case <-time.After(watchInterval):
			f.waited += time.Since(began)
		}

		if w := c.wait.Load(); w != nil {
			if err := f.watch(*w, f.waited); err != nil {
				return err
			}
		}
	}
}

// resolve asks until all texts of a chunk have results, or ctx ends.
func (f *filling) resolve(ctx context.Context, c *chunk) {
	defer close(c.done)
	for i, vector := range f.definition.Vectors {
		c.wait.Store(&modelWait{model: vector.Model})

		for isRepeated := false; ctx.Err() == nil; isRepeated = true {
			began := time.Now()
			w, isComplete := f.ask(ctx, c.rows, i, isRepeated)
			if isComplete {
				break
			}

			const minInterval = 250 * time.Millisecond
			c.wait.Store(&modelWait{w, vector.Model})
			wait.Sleep(ctx, minInterval-time.Since(began))
		}
	}
}

// ask makes one request for the texts of a vector that have no results yet.
func (f *filling) ask(ctx context.Context, rows []*row, vector int, isRepeated bool) (_ Wait, isComplete bool) {
	request := Request{Vector: f.definition.Vectors[vector], IsUrgent: f.isUrgent, IsRepeated: isRepeated}
	var results []*Result
	for _, r := range rows {
		if r.texts[vector].Exists() && r.results[vector].State == Pending {
			request.Texts, results = append(request.Texts, r.texts[vector]), append(results, &r.results[vector])
		}
	}
	if len(results) == 0 {
		return Wait{}, true
	}

	response, err := f.Embed(ctx, request)
	if err == nil && len(response.Results) != len(results) {
		err = errors.New("it has returned too few results")
	}
	if err != nil {
		return Wait{Reason: fmt.Sprintf("the worker that calls it is not ready: %v", err)}, false
	}

	isComplete = true
	for i, result := range response.Results {
		*results[i], isComplete = result, isComplete && result.State != Pending
	}
	return response.Wait, isComplete
}

// FillRange implements [load.Fill].
func (f Filler) FillRange(
	ctx context.Context, d *tablestream.Definition, piece load.Rows, emit func([]byte) error,
) ([]connectapi.Condition, error) {
	var rows []*row
	for in := connectapi.NewReader(piece.Data); in.Len() > 0; {
		r, err := readRow(d, &in)
		if err == nil && piece.HasOriginals {
			r.originals, err = tablestream.ReadOriginals(&in, len(d.Columns))
		}
		if err != nil {
			return nil, load.Fail(load.SourceFailed, err)
		}
		rows = append(rows, r)
	}

	job := filling{Filler: f, definition: d, watch: func(w modelWait, waited time.Duration) error {
		switch {
		case w.IsFailing:
			return load.Fail(load.ModelFailed, errors.New(w.String()))
		case waited > loadPatience:
			return load.Fail(load.ModelSlow, errors.New(w.String()))
		}
		return nil
	}}

	var filled []byte
	counts := tally{}
	err := job.fill(ctx, rows, func(some []*row) error {
		filled = filled[:0]
		counts.add(d, some)
		for _, r := range some {
			if filled, r.results = r.append(filled), nil; piece.HasOriginals {
				filled = connectapi.AppendBytes(filled, r.originals)
			}
		}
		return emit(filled)
	})
	return counts.conditions(), err
}
