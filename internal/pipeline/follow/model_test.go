package follow_test

import (
	"maps"
	"math/rand/v2"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const target = "tested"

// source makes the stream of a table to which each change adds a row. A row is the position of its change.
type source struct {
	random     *rand.Rand
	definition *tablestream.Definition
	stream     []*streamformat.Record                   // nil stands for a record that the broker has lost
	loaded     map[*streamformat.Record]map[uint64]bool // the rows of blocks and ranges
	rows       map[uint64]bool
	position   uint64
	generation int64
}

func (s *source) send(h streamformat.Header) *streamformat.Record {
	h.Position = streamformat.Position{0, s.position}
	r := &streamformat.Record{Header: h, Definition: s.definition}
	s.stream = append(s.stream, r)
	return r
}

// change sends some changes, and at times repeats one.
func (s *source) change() {
	for range s.random.IntN(3) {
		s.position++
		s.rows[s.position] = true
		r := s.send(streamformat.Header{Kind: streamformat.Changes})
		r.Data = streamformat.AppendChange(nil, &streamformat.Change{Op: streamformat.Insert, Position: r.Position, Row: []byte{0}})
		if s.random.IntN(4) == 0 {
			s.stream = append(s.stream, r)
		}
	}
}

// load sends a load among changes, and returns the header of its last record without sending that.
func (s *source) load(of string) streamformat.Header {
	s.generation++
	header := func(kind streamformat.Kind, mark *streamformat.RangeMark) streamformat.Header {
		return streamformat.Header{Kind: kind, Generation: s.generation, Targets: []string{of}, Ranges: mark}
	}
	mark := func(step streamformat.Step, round int) streamformat.Header {
		return header(streamformat.Describe, &streamformat.RangeMark{Step: step, Round: round})
	}
	defer s.change()

	if s.random.IntN(3) == 0 {
		s.send(header(streamformat.LoadBegin, nil))
		s.loaded[s.send(header(streamformat.Block, nil))] = maps.Clone(s.rows)
		return header(streamformat.LoadEnd, nil)
	}

	s.send(mark(streamformat.StepBegin, 0))
	rows := maps.Clone(s.rows)
	for round := range s.random.IntN(3) {
		s.change()
		s.send(mark(streamformat.StepReplay, round))
		s.send(mark(streamformat.StepReplay, round)) // as after a restart
	}
	s.loaded[s.send(mark(streamformat.StepRanges, 0))] = rows
	return mark(streamformat.StepEnd, 0)
}

// compare loses some changes, and sends a comparison among further ones. It returns the header of its last record without sending that.
func (s *source) compare(of string) streamformat.Header {
	if s.generation++; of == target {
		s.position += 2
		s.rows[s.position-1] = true
		s.send(streamformat.Header{Kind: streamformat.Invalid})
	}
	mark := func(step streamformat.Step) streamformat.Header {
		return streamformat.Header{
			Kind: streamformat.Describe, Generation: s.generation, Targets: []string{of}, Ranges: &streamformat.RangeMark{Step: step},
		}
	}

	s.change() // the table skips these too
	s.send(mark(streamformat.StepCompare))
	rows := maps.Clone(s.rows)
	s.change()
	s.send(mark(streamformat.StepCheck))

	s.position++
	repair := s.send(streamformat.Header{Kind: streamformat.Changes, Generation: s.generation})
	repair.Data = streamformat.AppendChange(nil, &streamformat.Change{Op: streamformat.Update, Position: repair.Position, Row: []byte{0}})
	if s.loaded[repair] = rows; of != target {
		s.loaded[repair] = map[uint64]bool{0: true} // no table may get it
	}
	s.change()
	return mark(streamformat.StepCompared)
}

// step sends some records, and reports whether a table that was complete may need a load after them.
func (s *source) step() (mayNeedLoad bool) {
	first := len(s.stream)
	switch s.change(); s.random.IntN(10) {
	case 0:
		s.send(s.load("other"))
	case 1:
		s.send(s.load(target))
	case 2:
		s.position++
		clear(s.rows)
		s.send(streamformat.Header{Kind: streamformat.Truncate})
	case 3:
		s.load(target)
		return true
	case 4:
		s.send(s.load(target))
		s.stream[first+s.random.IntN(len(s.stream)-first)] = nil
		return true
	case 5:
		s.position++
		clear(s.rows)
		s.send(streamformat.Header{Kind: []streamformat.Kind{streamformat.Invalid, streamformat.Drop, "later"}[s.random.IntN(3)]})
		return true
	case 6:
		s.send(s.compare("other"))
	case 7:
		s.send(s.compare(target))
	case 8:
		s.compare(target)
		return true
	}
	return false
}

// consumer does only what the actions say.
type consumer struct {
	state follow.State
	rows  map[uint64]bool
}

func (c *consumer) catchUp(t *testing.T, s *source) {
	for offset := c.state.Offset; offset < int64(len(s.stream)); offset = c.state.Offset {
		for s.stream[offset] == nil {
			offset++
		}

		r := s.stream[offset]
		next, actions := c.state.Next(offset, r)
		for _, action := range actions {
			switch action.Kind {
			case follow.BeginLoad, follow.Truncate:
				clear(c.rows)
			case follow.AddBlock, follow.NoteRanges:
				maps.Copy(c.rows, s.loaded[r])
			case follow.Apply:
				if row := action.Position[1]; r.Generation != 0 {
					maps.Copy(c.rows, s.loaded[r])
				} else if c.rows[row] {
					t.Fatalf("change %d is applied twice", row)
				} else if next.Phase != follow.Copying && next.Phase != follow.AwaitingLoad {
					c.rows[row] = true
				}
			}
		}
		c.state = next
	}
}

func TestATableStreamsOnlyWithAllRowsAndAsksForNoNeedlessLoad(t *testing.T) {
	column := tablestream.Column{ID: "1", Name: "id", Schema: tablestream.Schema{Schema: connectapi.Int64Schema}}
	d := &tablestream.Definition{Name: tablestream.Name{Table: "t"}, Epoch: "e", Columns: []tablestream.Column{column}}
	if err := d.Seal(); err != nil {
		t.Fatal(err)
	}

	for seed := range uint64(100) {
		s := &source{random: rand.New(rand.NewPCG(seed, 0)), definition: d, rows: map[uint64]bool{}}
		s.loaded = map[*streamformat.Record]map[uint64]bool{}
		c := &consumer{state: follow.State{Target: target}, rows: map[uint64]bool{}}

		for barrier := int64(1); barrier < 50; barrier++ {
			mayNeedLoad := s.step()
			s.send(streamformat.Header{Kind: streamformat.Describe, IsSettled: true, Barrier: barrier})
			if c.catchUp(t, s); mayNeedLoad && c.state.Phase == follow.AwaitingLoad {
				s.send(s.load(target))
				c.catchUp(t, s)
			}

			if c.state.Phase != follow.Streaming || c.state.IsComparing || c.state.Barrier != barrier || !maps.Equal(c.rows, s.rows) {
				t.Fatalf("seed %d, barrier %d: the state is %+v with the rows %v, want %v", seed, barrier, c.state, c.rows, s.rows)
			}
		}
	}
}
