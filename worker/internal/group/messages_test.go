package group

import (
	"bytes"
	"encoding/hex"
	"flag"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/worker/internal/assign"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func TestMessagesKeepTheirBytes(t *testing.T) {
	metadata := metadataMessage{
		URL:          "http://127.0.0.1:8083/",
		ConfigOffset: 42,
		Running:      []assign.Unit{{Connector: "a", Task: -1}, {Connector: "a", Task: 0}, {Connector: "b", Task: 3}},
	}
	assignment := assignmentMessage{
		Leader:       "w-1",
		LeaderURL:    metadata.URL,
		ConfigOffset: 42,
		Assigned:     metadata.Running,
		Revoked:      []assign.Unit{{Connector: "c", Task: 1}},
	}
	withStableOffset := assignment
	withStableOffset.StableOffset = 41

	var got bytes.Buffer
	for _, message := range [][]byte{
		metadata.encode(versionSessioned),
		metadataMessage{URL: "u"}.encode(versionCompatible),
		assignment.encode(versionSessioned),
		withStableOffset.encode(versionSessioned),
	} {
		got.WriteString(hex.EncodeToString(message) + "\n")
	}

	if *update {
		if err := os.WriteFile("testdata/wire.hex", got.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile("testdata/wire.hex")
	if err != nil || !bytes.Equal(want, got.Bytes()) {
		t.Errorf("the encoding has changed: %v\n%s", err, &got)
	}

	decodedMetadata, err := decodeMetadata(metadata.encode(versionSessioned))
	if err != nil || !cmp.Equal(metadata, decodedMetadata) {
		t.Errorf("metadata: %v %s", err, cmp.Diff(metadata, decodedMetadata))
	}
	decodedAssignment, err := decodeAssignment(withStableOffset.encode(versionSessioned))
	if err != nil || !cmp.Equal(withStableOffset, decodedAssignment) {
		t.Errorf("assignment: %v %s", err, cmp.Diff(withStableOffset, decodedAssignment))
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(metadataMessage{URL: "u", Running: []assign.Unit{{Connector: "a"}}}.encode(versionSessioned))
	f.Add(assignmentMessage{Assigned: []assign.Unit{{Connector: "a"}}}.encode(versionSessioned))
	f.Fuzz(func(_ *testing.T, b []byte) {
		_, _ = decodeMetadata(b)
		_, _ = decodeAssignment(b)
	})
}
