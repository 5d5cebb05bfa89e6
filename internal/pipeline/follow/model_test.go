package follow_test

import (
	"maps"
	"math/rand/v2"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
)

const target = "tested"

// source makes the stream of a table to which each change adds a row. A row is the position of its change.
type source struct {
	random     *rand.Rand
	definition *tablestream.Definition
	stream     []*tablestream.Record                   // nil stands for a record that the broker has lost
	loaded     map[*tablestream.Record]map[uint64]bool // the rows of blocks and ranges
	rows       map[uint64]bool
	position   uint64
	generation int64
}

func (s *source) send(h tablestream.Header) *tablestream.Record {
	h.Position = tablestream.Position{0, s.position}
	r := &tablestream.Record{Header: h, Definition: s.definition}
	s.stream = append(s.stream, r)
	return r
}

// change sends some changes, and at times repeats one.
func (s *source) change() {
	for range s.random.IntN(3) {
		s.position++
		s.rows[s.position] = true
		r := s.send(tablestream.Header{Kind: tablestream.Changes})
		r.Data = tablestream.AppendChange(nil, &tablestream.Change{Op: tablestream.Insert, Position: r.Position, Row: []byte{0}})
		if s.random.IntN(4) == 0 {
			s.stream = append(s.stream, r)
		}
	}
}

// load sends a load among changes, and returns the header of its last record without sending that.
func (s *source) load(of string) tablestream.Header {
	s.generation++
	header := func(kind tablestream.Kind, mark *tablestream.RangeMark) tablestream.Header {
		return tablestream.Header{Kind: kind, Generation: s.generation, Targets: []string{of}, Ranges: mark}
	}
	mark := func(step tablestream.Step, round int) tablestream.Header {
		return header(tablestream.Describe, &tablestream.RangeMark{Step: step, Round: round})
	}
	defer s.change()

	if s.random.IntN(3) == 0 {
		s.send(header(tablestream.LoadBegin, nil))
		s.loaded[s.send(header(tablestream.Block, nil))] = maps.Clone(s.rows)
		return header(tablestream.LoadEnd, nil)
	}

	s.send(mark(tablestream.StepBegin, 0))
	rows := maps.Clone(s.rows)
	for round := range s.random.IntN(3) {
		s.change()
		s.send(mark(tablestream.StepReplay, round))
		s.send(mark(tablestream.StepReplay, round)) // as after a restart
	}
	s.loaded[s.send(mark(tablestream.StepRanges, 0))] = rows
	return mark(tablestream.StepEnd, 0)
}

// compare loses some changes, and sends a comparison among further ones. It returns the header of its last record without sending that.
func (s *source) compare(of string) tablestream.Header {
	if s.generation++; of == target {
		s.position += 2
		s.rows[s.position-1] = true
		s.send(tablestream.Header{Kind: tablestream.Invalid})
	}
	mark := func(step tablestream.Step) tablestream.Header {
		return tablestream.Header{
			Kind: tablestream.Describe, Generation: s.generation, Targets: []string{of}, Ranges: &tablestream.RangeMark{Step: step},
		}
	}

	s.change() // the table skips these too
	s.send(mark(tablestream.StepCompare))
	rows := maps.Clone(s.rows)
	s.change()
	s.send(mark(tablestream.StepCheck))

	s.position++
	repair := s.send(tablestream.Header{Kind: tablestream.Changes, Generation: s.generation})
	repair.Data = tablestream.AppendChange(nil, &tablestream.Change{Op: tablestream.Update, Position: repair.Position, Row: []byte{0}})
	if s.loaded[repair] = rows; of != target {
		s.loaded[repair] = map[uint64]bool{0: true} // no table may get it
	}
	s.change()
	return mark(tablestream.StepCompared)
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
		s.send(tablestream.Header{Kind: tablestream.Truncate})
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
		s.send(tablestream.Header{Kind: []tablestream.Kind{tablestream.Invalid, tablestream.Drop, "later"}[s.random.IntN(3)]})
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
		s.loaded = map[*tablestream.Record]map[uint64]bool{}
		c := &consumer{state: follow.State{Target: target}, rows: map[uint64]bool{}}

		for barrier := int64(1); barrier < 50; barrier++ {
			mayNeedLoad := s.step()
			s.send(tablestream.Header{Kind: tablestream.Describe, IsSettled: true, Barrier: barrier})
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
