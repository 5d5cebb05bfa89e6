package connectpb

import (
	"errors"
	"strings"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// bytesField returns the encoding of a field of type bytes.
func bytesField(number protowire.Number, content string) []byte {
	return protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

func TestMessagesAboveTheLimitsAreNotDecoded(t *testing.T) {
	codec := Codec{Limits: &Limits{Bytes: 1 << 20, Memory: 8 << 20}}
	emptyFields := strings.Repeat("\x4a\x00", 200_000) // a schema with many empty fields, which take two bytes each
	deepSchema := &Schema{}
	for range 300 {
		deepSchema = &Schema{Type: Schema_ARRAY, Values: deepSchema}
	}
	deepNesting, err := proto.Marshal(&FromSource{Msg: &FromSource_Schema{Schema: deepSchema}})
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name      string
		encoded   []byte
		wantError string
	}{
		{"long text", bytesField(5, strings.Repeat("x", 2<<20)), "a failure message of 2097157 bytes"},
		{"many small parts", bytesField(2, emptyFields), "a schema message of 8388"},
		{"deep nesting", deepNesting, "a schema message of 257 levels"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := &Frame{Field: SourceBatchField, Msg: &FromSource{}}

			if err := codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(c.encoded)}, f); err != nil {
				t.Fatal(err)
			}

			var limit *LimitError
			if !errors.As(f.Refused, &limit) || !strings.Contains(f.Refused.Error(), c.wantError) {
				t.Errorf("got %v, want an error that contains %q", f.Refused, c.wantError)
			}
			if !proto.Equal(f.Msg, &FromSource{}) {
				t.Error("the message was decoded all the same")
			}
		})
	}
}

func TestRepliesAboveTheLimitsAreRefused(t *testing.T) {
	codec := Codec{Limits: &Limits{Bytes: 1 << 10, Memory: 8 << 20}}
	encoded, err := proto.Marshal(&Descriptions{DependsOn: []string{strings.Repeat("x", 2<<10)}})
	if err != nil {
		t.Fatal(err)
	}

	err = codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(encoded)}, &Descriptions{})

	var limit *LimitError
	if !errors.As(err, &limit) || limit.Message != "Descriptions" {
		t.Errorf("got %v, want a LimitError for Descriptions", err)
	}
}

func TestBatchWithTooManyPositionsIsRefused(t *testing.T) {
	encoded := bytesField(SourceBatchField, strings.Repeat("\x2a\x00", MaxPositions+1))
	f := &Frame{Field: SourceBatchField, Msg: &FromSource{}}

	err := Codec{}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(encoded)}, f)

	if err == nil || !strings.Contains(err.Error(), "more than 262144 positions") {
		t.Errorf("got %v", err)
	}
}
