package tablestate

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestAStoredPastSaysWhichHiddenColumnsAreSettled(t *testing.T) {
	const stored = `"past":{"clean":["customer\n\nemail","mail"],"hashed":["mail"],"clear_versions":true}`
	renamed := tablestream.HiddenColumn{Names: []string{"contact", "Mail"}, How: tablestream.Hashed}
	field := tablestream.HiddenColumn{Names: []string{"customer"}, Fields: []string{"email"}, How: tablestream.Nulled}
	later := tablestream.HiddenColumn{Names: []string{"customer"}, Fields: []string{"ssn"}, How: tablestream.Excluded}
	waiting := tablestream.HiddenColumn{Names: []string{"city"}, How: tablestream.Waiting}

	s, err := Decode([]byte(`{"version":7,` + stored + `}`))
	if err != nil {
		t.Fatal(err)
	}

	if got := s.Past.Unsettled([]tablestream.HiddenColumn{renamed, field, later, waiting}); len(got) != 1 || got[0].Fields[0] != "ssn" {
		t.Errorf("these are unsettled: %v", got)
	}
	if shown := s.Past.Following(nil); len(shown.Unsettled([]tablestream.HiddenColumn{renamed})) != 1 || !shown.HasHashesIn(renamed) {
		t.Error("a column that was shown for a while counts as clean, or as one without hashes")
	}
	if encoded, _ := Encode(s); !strings.Contains(string(encoded), stored) {
		t.Errorf("it is written again as %s", encoded)
	}
}
