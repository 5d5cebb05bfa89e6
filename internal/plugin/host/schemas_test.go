package host_test

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
)

func TestSchemasOfASinkAreBounded(t *testing.T) {
	s, _ := openFiles(t, start(t), map[string]string{"dir": t.TempDir()}, 0)
	batch := s.NewBatch()
	part := connectapi.NewStruct("").Doc(strings.Repeat("d", 1<<20)).MustBuild()
	appendWithSchema := func(version int32, mebibytes int) error {
		builder := connectapi.NewStruct("").Version(version)
		for i := range mebibytes {
			builder.Field(strings.Repeat("f", i+1), part)
		}
		route := sinkRoute()
		route.Value = builder.MustBuild()
		return batch.Append(route, 0, 0, nil, nil)
	}

	for version := range int32(16) {
		if s.IsFullOfSchemas() {
			t.Fatalf("the stream is full after %d schemas", version)
		}
		for range 2 { // equal schemas count once
			if err := appendWithSchema(version+1, host.MaxSinkSchemaMemory>>20/16); err != nil {
				t.Fatal(err)
			}
		}
	}
	if !s.IsFullOfSchemas() {
		t.Error("the stream is not full")
	}
}
