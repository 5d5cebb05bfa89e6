package host

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc/mem"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// TestRecvRefusesABatchThatBreaksTheProtocol covers errors that only show when a batch is decoded. Recv does
// that, and not the goroutine that receives the batch.
func TestRecvRefusesABatchThatBreaksTheProtocol(t *testing.T) {
	row := []byte{5, 1, 0, 0, 0, 0, 0}
	encode := func(f *connectpb.Frame) []byte {
		f.Field, f.IsBatch, f.Rows = connectpb.SourceBatchField, true, bytes.Clone(row)
		encoded, err := connectpb.Codec{}.Marshal(f)
		if err != nil {
			t.Fatal(err)
		}
		return encoded.Materialize()
	}

	for _, c := range []struct {
		name      string
		encoded   []byte
		wantError string
	}{
		{
			name:      "missing batch",
			encoded:   encode(&connectpb.Frame{ID: 2, Count: 1}),
			wantError: "batch 2 came after 0",
		},
		{
			name:      "position behind the last row",
			encoded:   encode(&connectpb.Frame{ID: 1, Count: 1, Positions: []*connectpb.Position{{Rows: 2}}}),
			wantError: "batch 1: ",
		},
		{
			name:      "no batch at all",
			encoded:   []byte{byte(connectpb.SourceBatchField)<<3 | 2, 2, 0x08, 0x80},
			wantError: "EOF",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSource(SourceOptions{Credit: 1 << 20})
			s.process, s.name, s.ended = &Process{}, "c/0", make(chan struct{})
			s.ctx, s.cancel = context.WithCancelCause(context.Background())
			defer s.cancel(errClosed)
			f := s.newFrame()
			if err := (connectpb.Codec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer(c.encoded)}, f); err != nil {
				t.Fatal(err)
			}
			if err := s.handle(f); err != nil {
				t.Fatal(err)
			}

			_, err := s.Recv(context.Background())

			if err == nil || !strings.Contains(err.Error(), "broke the protocol in task c/0") || !strings.Contains(err.Error(), c.wantError) {
				t.Fatalf("Recv returned %v", err)
			}
			if cause := context.Cause(s.ctx); cause != err { //nolint:errorlint // the same error, not an equal one
				t.Errorf("the stream has ended because of %v", cause)
			}
		})
	}
}
