package wire

import (
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// FuzzFromSource reads arbitrary messages as a worker reads those of a plugin. They must be accepted or
// refused, without a panic.
func FuzzFromSource(f *testing.F) {
	offset := `{"n":1}`
	schema := &connectpb.Schema{
		Id: 1, Type: connectpb.Schema_STRUCT, Name: "s", Fields: []*connectpb.Field{
			{Name: "a", Schema: &connectpb.Schema{Type: connectpb.Schema_STRING, Optional: true, Default: []byte("x")}},
			{Name: "b", Schema: &connectpb.Schema{Type: connectpb.Schema_ARRAY, Values: &connectpb.Schema{Type: connectpb.Schema_STRUCT}}},
		},
	}
	for _, m := range []*connectpb.FromSource{
		{Msg: &connectpb.FromSource_Schema{Schema: schema}},
		{Msg: &connectpb.FromSource_Route{Route: &connectpb.Route{Id: 1, Topic: "t", Raw: true}}},
		{Msg: &connectpb.FromSource_Failure{Failure: &connectpb.Failure{Kind: 3, Message: "m", BackoffMs: -1}}},
		{Msg: &connectpb.FromSource_Batch{Batch: &connectpb.Batch{
			Id: 1, Count: 1, Rows: []byte{8, 1, 0, 0, 0, 3, 'h', 'i', 0},
			Positions: []*connectpb.Position{{Rows: 1, Partition: `{"p":1}`, Offset: &offset}},
		}}},
	} {
		raw, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}

	codec := connectpb.Codec{Limits: &connectpb.Limits{Bytes: 1 << 20, Memory: 8 << 20}}
	f.Fuzz(func(_ *testing.T, raw []byte) {
		frame := &connectpb.Frame{Field: connectpb.SourceBatchField, Msg: &connectpb.FromSource{}}
		if codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(raw)}, frame) != nil || frame.Refused != nil {
			return
		}
		dir := connectapi.NewDirectory()
		announcements := NewAnnouncements(dir, MaxAnnounced)
		if frame.IsBatch {
			_ = announcements.AddRoute(&connectpb.Route{Id: 1, Topic: "t"})
			rows := connectapi.NewRows(frame.Rows, frame.BaseTimestamp, dir)
			rows.Expect(int(frame.Count))
			var row connectapi.RawRow
			for rows.Next(&row) {
				_, _ = row.Value.Decode()
			}
			_, _ = DecodeMarks(frame.Positions, frame.Count)
			return
		}
		switch m := frame.Msg.(*connectpb.FromSource).Msg.(type) {
		case *connectpb.FromSource_Schema:
			if announcements.AddSchema(m.Schema) == nil {
				s, _ := dir.Schema(m.Schema.Id)
				_ = s.Default()
			}
		case *connectpb.FromSource_Route:
			_ = announcements.AddRoute(m.Route)
		case *connectpb.FromSource_Failure:
			_ = DecodeError(m.Failure).Error()
		}
	})
}
