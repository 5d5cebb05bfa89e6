package client

import (
	"strings"
	"testing"
)

func TestACellStaysOnItsLineAndCannotControlTheTerminal(t *testing.T) {
	table := NewTable("NAME", "STATE")
	table.Add("a\x1b[2J\nb", "")

	if got, want := table.String(), `a\u001b[2J\nb   -`+"\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}

func TestControlsOfTheDirectionOfTextAreEscaped(t *testing.T) {
	if got, want := Printable("\u202eabc\u2066 שלום"), `\u202eabc\u2066 שלום`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
