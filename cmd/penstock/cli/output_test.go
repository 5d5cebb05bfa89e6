package cli

import (
	"bufio"
	"encoding/json"
	"strings"
	"testing"
)

func TestPrintedRecordsCannotControlTheTerminal(t *testing.T) {
	var out strings.Builder
	buffered := bufio.NewWriter(&out)
	line := printedRecord{Key: json.RawMessage("\"Größe \u007f\u009b31m\""), Value: json.RawMessage("\"a\xffb\"")}
	if err := json.NewEncoder(terminalWriter{buffered}).Encode(line); err != nil {
		t.Fatal(err)
	}
	if err := buffered.Flush(); err != nil {
		t.Fatal(err)
	}
	if want := `"key":"Größe \u007f\u009b31m","value":"a\ufffdb"}`; !strings.Contains(out.String(), want) {
		t.Errorf("got %s, want %s", out.String(), want)
	}
}

func TestACellStaysOnItsLineAndCannotControlTheTerminal(t *testing.T) {
	table := newTable("NAME", "STATE")
	table.add("a\x1b[2J\nb", "")

	if got, want := table.String(), `a\u001b[2J\nb   -`+"\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}

func TestControlsOfTheDirectionOfTextAreEscaped(t *testing.T) {
	if got, want := printable("\u202eabc\u2066 שלום"), `\u202eabc\u2066 שלום`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
