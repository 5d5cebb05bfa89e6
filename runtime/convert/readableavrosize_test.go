package convert

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/runtime/schemas/avro"
)

func TestALongNameCountsEachTimeThatItIsUsed(t *testing.T) {
	var fields []string
	for i := range 300 {
		fields = append(fields, fmt.Sprintf(`{"name": "f%d", "type": ["null", "R"]}`, i))
	}
	text := fmt.Sprintf(`{"type": "record", "name": "R", "namespace": %q, "fields": [%s]}`,
		strings.Repeat("n", 990), strings.Join(fields, ","))
	parsed, err := avro.Parse(text, nil)
	if err != nil {
		t.Fatal(err)
	}

	if size := keepOnlyTypes(parsed, map[*avro.Schema]bool{}); size <= maxCodecSize {
		t.Errorf("a schema of %d bytes counts as %d", len(text), size)
	}
}
