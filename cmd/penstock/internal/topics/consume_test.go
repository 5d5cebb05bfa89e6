package topics

import (
	"bufio"
	"encoding/json"
	"strings"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
)

func TestPrintedRecordsCannotControlTheTerminal(t *testing.T) {
	var out strings.Builder
	buffered := bufio.NewWriter(&out)
	line := printedRecord{Key: json.RawMessage("\"Größe \u007f\u009b31m\""), Value: json.RawMessage("\"a\xffb\"")}
	if err := client.NewJSONEncoder(buffered).Encode(line); err != nil {
		t.Fatal(err)
	}
	if err := buffered.Flush(); err != nil {
		t.Fatal(err)
	}
	if want := `"key":"Größe \u007f\u009b31m","value":"a\ufffdb"}`; !strings.Contains(out.String(), want) {
		t.Errorf("got %s, want %s", out.String(), want)
	}
}
