package e2e

import (
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

func TestSinkThatWasAddedAgainNamesItsSource(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	in, out := filepath.Join(s.Dir, "in"), filepath.Join(s.Dir, "out")
	write(t, in, "a\n")
	s.Create(t, "in", fileSource(in, "t"))
	s.Create(t, "out", fileSink(out, "t"))
	awaitAnswer(t, s, "/connectors/out/offsets", `"kafka_offset":1`)

	want(t, s, 204, "DELETE", "/connectors/out", "")
	s.Create(t, "out", fileSink(out, "t"))

	awaitAnswer(t, s, "/api/v1/connectors/out", `"neighbors":[{"name":"in"`)
}
