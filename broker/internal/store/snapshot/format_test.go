package snapshot

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite golden files")

func exampleHeader() Header {
	return Header{ID: 77, Position: 1 << 30, Epoch: 3, Time: 1_700_000_000_000, Sections: []Section{{'h', 1}, {'m', 2}}}
}

func TestFramesGolden(t *testing.T) {
	header := exampleHeader()
	somePart := part{id: 77, prefix: 'm', data: []byte("data")}
	end := End{ID: 77, Checksum: 0xdeadbeef, Size: 4}

	var got strings.Builder
	fmt.Fprintf(&got, "%-14s %x\n", "begin", header.encode())
	fmt.Fprintf(&got, "%-14s %x\n", "part", somePart.encode())
	fmt.Fprintf(&got, "%-14s %x\n", "end", end.encode())

	const path = "testdata/frames.txt"
	if *update {
		if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil || got.String() != string(want) {
		t.Fatalf("the format changed:\n%s\nwas:\n%s%v", got.String(), want, err)
	}

	if decoded, err := DecodeHeader(header.encode()); err != nil || !reflect.DeepEqual(decoded, header) {
		t.Fatalf("decoded %+v, want %+v: %v", decoded, header, err)
	}
	if decoded, err := decodePart(somePart.encode()); err != nil || !reflect.DeepEqual(decoded, somePart) {
		t.Fatalf("decoded %+v, want %+v: %v", decoded, somePart, err)
	}
	if decoded, err := DecodeEnd(end.encode()); err != nil || decoded != end {
		t.Fatalf("decoded %+v, want %+v: %v", decoded, end, err)
	}
}

func FuzzFrames(f *testing.F) {
	header := exampleHeader()
	f.Add(header.encode())
	f.Add((&part{id: 1, prefix: 'm', data: []byte("x")}).encode())
	f.Add((&End{ID: 1, Checksum: 2, Size: 3}).encode())
	f.Fuzz(func(t *testing.T, payload []byte) {
		if h, err := DecodeHeader(payload); err == nil {
			if again, err := DecodeHeader(h.encode()); err != nil || !slices.Equal(again.Sections, h.Sections) {
				t.Fatalf("%+v became %+v: %v", h, again, err)
			}
		}
		_, _ = decodePart(payload)
		_, _ = DecodeEnd(payload)
	})
}
