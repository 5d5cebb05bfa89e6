package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// Source opens a task, misbehaves as its mode says, and waits for the end of the stream.
func (connectorServer) Source(stream connectpb.Connector_SourceServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	mode := first.GetOpen().GetConfig().GetValues()["mode"]
	misbehave, isKnown := sourceModes[mode]
	if !isKnown {
		return status.Errorf(codes.InvalidArgument, "no mode %q", mode)
	}

	t := &sourceTask{stream: stream}
	t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Opened{Opened: &connectpb.Done{}}})
	misbehave(t)
	for t.err == nil {
		_, t.err = stream.Recv()
	}
	if errors.Is(t.err, io.EOF) {
		return nil
	}
	return t.err
}

// sourceTask sends what a mode wants. After the first error, which it keeps, it sends nothing.
type sourceTask struct {
	stream      connectpb.Connector_SourceServer
	lastBatchID uint64
	err         error
}

func (t *sourceTask) send(m *connectpb.FromSource) {
	if t.err == nil {
		t.err = t.stream.Send(m)
	}
}

func (t *sourceTask) sendSchema(m *connectpb.Schema) {
	t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Schema{Schema: m}})
}

func (t *sourceTask) sendRoute(m *connectpb.Route) {
	t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Route{Route: m}})
}

func (t *sourceTask) sendFailure(m *connectpb.Failure) {
	t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Failure{Failure: m}})
}

func (t *sourceTask) sendBatch(m *connectpb.Batch) {
	t.lastBatchID++
	m.Id = t.lastBatchID
	t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Batch{Batch: m}})
}

// sendRows sends a batch that says it has count rows. They use route 1.
func (t *sourceTask) sendRows(count uint32, rows []byte) {
	t.sendRoute(&connectpb.Route{Id: 1, Topic: "lines"})
	t.sendBatch(&connectpb.Batch{Count: count, Rows: rows})
}

// A row is encoded as its length, the id of its route, its time, its offset, the key, the value and the
// number of headers. docs/internals/formats/plugin-protocol.md describes that.

// validRow has route 1 and the value "hi".
var validRow = []byte{8, 1, 0, 0, 0, 3, 'h', 'i', 0}

// rowOf puts the length before the content of a row.
func rowOf(content ...[]byte) []byte {
	row := slices.Concat(content...)
	return append(binary.AppendUvarint(nil, uint64(len(row))), row...)
}

func stringSchema() *connectpb.Schema {
	return &connectpb.Schema{Type: connectpb.Schema_STRING}
}

// sourceModes are the ways in which a task misbehaves.
var sourceModes = map[string]func(*sourceTask){
	"two billion rows": func(t *sourceTask) {
		t.sendRows(1<<31, validRow)
	},
	"a row too few": func(t *sourceTask) {
		t.sendRows(2, rowOf([]byte{1, 0, 0, 0, 11}, []byte("0123456789"), []byte{0}))
	},
	"a cut row": func(t *sourceTask) {
		t.sendRows(2, slices.Concat(validRow, []byte{5, 1, 0, 0, 0, 0}))
	},
	"a row too many": func(t *sourceTask) {
		t.sendRows(1, slices.Concat(validRow, validRow))
	},
	"many headers": func(t *sourceTask) {
		const count = 1 << 20
		emptyHeader := []byte{1, 0, 0} // an empty name, no schema, null
		t.sendRows(1, rowOf([]byte{1, 0, 0, 0, 0}, binary.AppendUvarint(nil, count), bytes.Repeat(emptyHeader, count)))
	},

	"millions of positions": func(t *sourceTask) {
		positions := make([]*connectpb.Position, 1_000_000)
		for i := range positions {
			positions[i] = &connectpb.Position{}
		}
		t.sendBatch(&connectpb.Batch{Positions: positions})
	},
	"endless partitions": func(t *sourceTask) {
		offset := `{"n":1}`
		for t.err == nil {
			b := &connectpb.Batch{}
			for i := range 20 {
				b.Positions = append(b.Positions, &connectpb.Position{
					Partition: fmt.Sprintf(`{"p":"%d-%d-%s"}`, t.lastBatchID, i, strings.Repeat("p", 60_000)),
					Offset:    &offset,
				})
			}
			t.sendBatch(b)
		}
	},
	"many large offsets": func(t *sourceTask) {
		offset := `{"n":"` + strings.Repeat("o", 500<<10) + `"}`
		for i := range 40 {
			position := &connectpb.Position{Partition: fmt.Sprintf(`{"p":%d}`, i), Offset: &offset}
			t.sendBatch(&connectpb.Batch{Positions: []*connectpb.Position{position}})
		}
	},
	"a huge offset": func(t *sourceTask) {
		offset := `{"n":"` + strings.Repeat("o", 30<<20) + `"}`
		t.sendBatch(&connectpb.Batch{Positions: []*connectpb.Position{{Partition: `{"p":1}`, Offset: &offset}}})
	},

	"millions of fields": func(t *sourceTask) {
		fields := make([]*connectpb.Field, 1_000_000)
		for i := range fields {
			fields[i] = &connectpb.Field{}
		}
		t.sendSchema(&connectpb.Schema{Id: 1, Type: connectpb.Schema_STRUCT, Fields: fields})
	},
	"a deep schema": func(t *sourceTask) {
		s := stringSchema()
		for range 2000 {
			s = &connectpb.Schema{Type: connectpb.Schema_ARRAY, Values: s}
		}
		s.Id = 1
		t.sendSchema(s)
	},
	"endless schemas": func(t *sourceTask) {
		for id := uint32(1); t.err == nil; id++ {
			s := &connectpb.Schema{Id: id, Type: connectpb.Schema_STRUCT}
			for i := range 200 {
				name := fmt.Sprintf("f-%d-%d-%s", id, i, strings.Repeat("f", 10_000))
				s.Fields = append(s.Fields, &connectpb.Field{Name: name, Schema: stringSchema()})
			}
			t.sendSchema(s)
		}
	},
	"one schema twice": func(t *sourceTask) {
		for range 2 {
			s := stringSchema()
			s.Id = 1
			t.sendSchema(s)
		}
	},
	"arrays of nothing": func(t *sourceTask) { // a value of 4 MB that stands for 2^36 structs without fields
		emptyStruct := &connectpb.Schema{Type: connectpb.Schema_STRUCT}
		inner := &connectpb.Schema{Type: connectpb.Schema_ARRAY, Values: emptyStruct}
		t.sendSchema(&connectpb.Schema{Id: 1, Type: connectpb.Schema_ARRAY, Values: inner})
		t.sendRoute(&connectpb.Route{Id: 1, Topic: "lines", ValueSchema: 1})

		innerArray := append(binary.AppendVarint(nil, 1<<16), 0)
		value := slices.Concat(binary.AppendVarint(nil, 1<<20), bytes.Repeat(innerArray, 1<<20), []byte{0})
		valueLength := binary.AppendUvarint(nil, uint64(len(value))+1)
		t.sendBatch(&connectpb.Batch{Count: 1, Rows: rowOf([]byte{1, 0, 0, 0}, valueLength, value, []byte{0})})
	},

	"endless routes": func(t *sourceTask) {
		for id := uint32(1); t.err == nil; id++ {
			t.sendRoute(&connectpb.Route{Id: id, Topic: fmt.Sprint("t", id), ReadFrom: strings.Repeat("x", 1<<20)})
		}
	},
	"a huge topic name": func(t *sourceTask) {
		t.sendRoute(&connectpb.Route{Id: 1, Topic: strings.Repeat("t", 5<<20)})
	},

	"a long error": func(t *sourceTask) {
		t.sendFailure(&connectpb.Failure{
			Message:   "the reason: " + strings.Repeat("e", 5<<20),
			Trace:     strings.Repeat("t", 5<<20),
			BackoffMs: 1 << 62,
		})
	},
	"a huge error": func(t *sourceTask) {
		t.sendFailure(&connectpb.Failure{Message: strings.Repeat("e", 30<<20)})
	},
	"many metrics": func(t *sourceTask) {
		metrics := map[string]float64{}
		for i := range 100_000 {
			metrics[fmt.Sprint("metric", i)] = 1
		}
		t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Report{Report: &connectpb.Report{Metrics: metrics}}})
	},

	"endless topic reads": func(t *sourceTask) {
		for id := uint32(1); t.err == nil; id++ {
			request := &connectpb.ReadTopic{Id: id, Topic: "lines", Follow: true}
			t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_ReadTopic{ReadTopic: request}})
		}
	},
	"a huge topic to read": func(t *sourceTask) {
		request := &connectpb.ReadTopic{Id: 1, Topic: strings.Repeat("t", 5<<20)}
		t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_ReadTopic{ReadTopic: request}})
	},
	"endless credit": func(t *sourceTask) {
		credit := &connectpb.Credit{Bytes: 1 << 63}
		t.send(&connectpb.FromSource{Msg: &connectpb.FromSource_Credit{Credit: credit}})
	},
}
