package connectpb

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

var update = flag.Bool("update", false, "rewrite golden files")

// sampleBatch returns the same batch as a frame and as a generated message.
func sampleBatch() (*Frame, *Batch) {
	offset := `{"n":1}`
	positions := []*Position{
		{Rows: 1, Partition: `{"p":1}`, Offset: &offset},
		{Rows: 2, Transaction: Position_COMMIT},
	}
	rows := []byte{8, 1, 2, 0, 0, 3, 'h', 'i', 0}

	frame := &Frame{
		Field:         SourceBatchField,
		IsBatch:       true,
		ID:            7,
		Count:         2,
		BaseTimestamp: 1000,
		Positions:     positions,
		NextOffsets:   []NextOffset{{Topic: "t", Partition: 1, Offset: 5}, {}, {Topic: "u", Partition: -1, Offset: -2}},
		Rows:          append(make([]byte, 0, 4096), rows...),
	}
	message := &Batch{
		Id:            7,
		Count:         2,
		BaseTimestamp: 1000,
		Positions:     positions,
		NextOffsets:   []*PartitionOffset{{Topic: "t", Partition: 1, Offset: 5}, {}, {Topic: "u", Partition: -1, Offset: -2}},
		Rows:          rows,
	}
	return frame, message
}

func TestFrameIsEncodedLikeTheMessage(t *testing.T) {
	frame, batch := sampleBatch()

	out, err := Codec{}.Marshal(frame)
	if err != nil {
		t.Fatal(err)
	}
	encoded := out.Materialize()
	out.Free()

	got := &FromSource{}
	if err := proto.Unmarshal(encoded, got); err != nil {
		t.Fatal(err)
	}
	if want := (&FromSource{Msg: &FromSource_Batch{Batch: batch}}); !proto.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	compareWithGolden(t, "testdata/frame.golden", hex.EncodeToString(encoded)+"\n")
}

func compareWithGolden(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || string(want) != got {
		t.Errorf("%s differs: %s, %v", path, got, err)
	}
}

// inPieces returns data as gRPC may receive it, in buffers of the given size.
func inPieces(data []byte, size int) mem.BufferSlice {
	var pieces mem.BufferSlice
	for piece := range slices.Chunk(data, size) {
		pieces = append(pieces, mem.SliceBuffer(piece))
	}
	return pieces
}

func TestFrameDecodesTheMessage(t *testing.T) {
	frame, batch := sampleBatch()
	encoded, err := proto.Marshal(&FromSource{Msg: &FromSource_Batch{Batch: batch}})
	if err != nil {
		t.Fatal(err)
	}

	for _, decodeLater := range []bool{false, true} {
		for _, pieceSize := range []int{len(encoded), 5, 1} {
			t.Run(fmt.Sprintf("later %v, pieces of %d", decodeLater, pieceSize), func(t *testing.T) {
				got := &Frame{Field: SourceBatchField, Msg: &FromSource{}, DecodeLater: decodeLater}
				if err := (Codec{}).Unmarshal(inPieces(encoded, pieceSize), got); err != nil {
					t.Fatal(err)
				}

				wantDecoded := !decodeLater || pieceSize == 1 // the head of the message has to be in one piece
				if isDecoded := got.Rows != nil; isDecoded != wantDecoded || got.MemorySize() < len(batch.Rows) {
					t.Errorf("before Decode: %+v", got)
				}

				if err := got.Decode(); err != nil {
					t.Fatal(err)
				}
				if !got.IsBatch || got.ID != 7 || got.Count != 2 || got.BaseTimestamp != 1000 ||
					len(got.Positions) != 2 || !proto.Equal(got.Positions[0], batch.Positions[0]) ||
					!slices.Equal(got.NextOffsets, frame.NextOffsets) || !bytes.Equal(got.Rows, batch.Rows) {
					t.Errorf("got %+v", got)
				}
				got.Release()
			})
		}
	}
}

func TestFrameCanReceiveAgain(t *testing.T) {
	frame, _ := sampleBatch()
	first, err := Codec{}.Marshal(frame)
	if err != nil {
		t.Fatal(err)
	}
	got := &Frame{Field: SourceBatchField, Msg: &FromSource{}}
	if err := (Codec{}).Unmarshal(first, got); err != nil {
		t.Fatal(err)
	}
	got.Release()

	second, err := Codec{}.Marshal(&Frame{
		Field:       SinkBatchField,
		IsBatch:     true,
		NextOffsets: []NextOffset{{Topic: "uu"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	got.Field = SinkBatchField
	if err := (Codec{}).Unmarshal(second, got); err != nil {
		t.Fatal(err)
	}

	if got.ID != 0 || got.Positions != nil || got.Rows != nil || !slices.Equal(got.NextOffsets, []NextOffset{{Topic: "uu"}}) {
		t.Errorf("something of the first batch is left: %+v", got)
	}
}

func TestFrameWithRowsInSharedMemory(t *testing.T) {
	frame := &Frame{
		Field:         SinkBatchField,
		IsBatch:       true,
		ID:            9,
		Count:         3,
		BaseTimestamp: 5,
		NextOffsets:   []NextOffset{{Topic: "t", Offset: 8}},
		Slot:          32,
		SlotLength:    70_000,
	}
	want := &ToSink{Msg: &ToSink_Batch{Batch: &Batch{
		Id:            9,
		Count:         3,
		BaseTimestamp: 5,
		NextOffsets:   []*PartitionOffset{{Topic: "t", Offset: 8}},
		Slot:          32,
		Length:        70_000,
	}}}

	encoded, err := Codec{}.Marshal(frame)
	if err != nil {
		t.Fatal(err)
	}

	message := &ToSink{}
	if err := proto.Unmarshal(encoded.Materialize(), message); err != nil || !proto.Equal(message, want) {
		t.Errorf("encoded as %v, want %v, %v", message, want, err)
	}
	got := &Frame{Field: SinkBatchField, Msg: &ToSink{}}
	if err := (Codec{}).Unmarshal(encoded, got); err != nil {
		t.Fatal(err)
	}
	if !got.IsBatch || got.ID != 9 || got.Count != 3 || got.Slot != 32 || got.SlotLength != 70_000 || got.Rows != nil {
		t.Errorf("decoded as %+v", got)
	}

	// The next batch has its rows in the message.
	encoded, err = Codec{}.Marshal(&Frame{Field: SinkBatchField, IsBatch: true, ID: 10, Count: 1, Rows: []byte{1}})
	if err != nil {
		t.Fatal(err)
	}
	if err := (Codec{}).Unmarshal(encoded, got); err != nil || got.Slot != 0 || got.SlotLength != 0 || len(got.Rows) != 1 {
		t.Errorf("the next batch is decoded as %+v, %v", got, err)
	}
	got.Release()
}

func TestOtherMessagesAreEncodedAsUsual(t *testing.T) {
	report := &FromSource{Msg: &FromSource_Report{Report: &Report{WaitingFor: "x", Metrics: map[string]float64{"a": 1}}}}
	encoded, err := Codec{}.Marshal(&Frame{Msg: report})
	if err != nil {
		t.Fatal(err)
	}
	frame := &Frame{Field: SourceBatchField, Msg: &FromSource{}}
	if err := (Codec{}).Unmarshal(encoded, frame); err != nil {
		t.Fatal(err)
	}
	if frame.IsBatch || !proto.Equal(frame.Msg, report) {
		t.Errorf("a message in a frame became %v", frame.Msg)
	}

	request := &DescribeRequest{}
	if encoded, err = (Codec{}).Marshal(request); err != nil {
		t.Fatal(err)
	}
	if err := (Codec{}).Unmarshal(encoded, request); err != nil {
		t.Error(err)
	}
}

func TestPoolReturnsBuffersOfTheRightLength(t *testing.T) {
	for _, length := range []int{0, 1, 1023, 1024, 1025, 1 << 20, 1<<20 + 1, 9 << 20} {
		b := Buffers.Get(length)
		if len(*b) != length {
			t.Fatalf("asked for %d bytes, got %d", length, len(*b))
		}

		grown := append(*b, make([]byte, 700)...) // to a capacity that is no power of two
		Buffers.Put(&grown)
		if again := Buffers.Get(length); len(*again) != length {
			t.Fatalf("asked for %d bytes again, got %d", length, len(*again))
		}
	}
}

// FuzzFrame compares frames with the generated messages, and batches that are decoded later with those
// decoded at once.
func FuzzFrame(f *testing.F) {
	sample, _ := sampleBatch()
	out, err := Codec{}.Marshal(sample)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(out.Materialize())
	f.Add([]byte{0x22, 0})
	f.Add([]byte{0x0a, 0})
	f.Add([]byte{0x22, 4, 0x38, 3, 0x40, 9}) // rows in a slot

	f.Fuzz(func(t *testing.T, data []byte) {
		got := &Frame{Field: SourceBatchField, Msg: &FromSource{}}
		err := Codec{}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, got)

		later := &Frame{Field: SourceBatchField, Msg: &FromSource{}, DecodeLater: true}
		laterErr := Codec{}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(data)}, later)
		if laterErr == nil {
			laterErr = later.Decode()
		}
		if (laterErr == nil) != (err == nil) {
			t.Fatalf("decoded later: %v, at once: %v", laterErr, err)
		}
		if err == nil && (later.IsBatch != got.IsBatch || later.ID != got.ID || !bytes.Equal(later.Rows, got.Rows)) {
			t.Fatalf("decoded later: %+v, at once: %+v", later, got)
		}
		later.Release()

		message := &FromSource{}
		messageErr := proto.Unmarshal(data, message)
		if messageErr != nil && err == nil && !got.IsBatch {
			t.Fatalf("accepted what the generated code refuses: %v", messageErr)
		}
		if messageErr == nil && err == nil && got.IsBatch && message.GetBatch() != nil {
			compareBatches(t, got, message.GetBatch(), len(data))
		}
		got.Release()
	})
}

// compareBatches compares two decodings of one message. If the message has the field of the batch twice,
// protobuf merges the two and a frame has the last one, so only what that cannot change is compared.
func compareBatches(t *testing.T, got *Frame, want *Batch, size int) {
	t.Helper()
	if len(want.NextOffsets) == len(got.NextOffsets) {
		for i, n := range want.NextOffsets {
			if g := got.NextOffsets[i]; g.Topic != n.Topic || g.Partition != n.Partition || g.Offset != n.Offset {
				t.Fatalf("next offset %d is %v, want %v", i, g, n)
			}
		}
	}
	if size >= 40 {
		return
	}
	if want.Slot != got.Slot || want.Length != got.SlotLength {
		t.Fatalf("%d bytes in slot %d, want %d in slot %d", got.SlotLength, got.Slot, want.Length, want.Slot)
	}
	if len(want.Rows) < len(got.Rows) {
		t.Fatalf("%d bytes of rows, want %d", len(got.Rows), len(want.Rows))
	}
}
