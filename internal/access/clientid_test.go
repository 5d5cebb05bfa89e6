package access

import (
	"strings"
	"testing"
)

func TestALongClientIDIsCutOffAfterItsOwner(t *testing.T) {
	id := ClientIDFor("shop", strings.Repeat("n", 250))

	if len(id) != 256 || OwnerOfClientID(id) != "shop" {
		t.Errorf("got %q", id)
	}
}
