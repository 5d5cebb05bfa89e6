package accesscontrol

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

func TestPasswordsAreReadHoweverTheyWereSaved(t *testing.T) {
	for form, content := range textfiletest.Forms("abc \n") {
		s := &session{Session: &client.Session{Stdin: strings.NewReader(content)}}
		if got, err := s.readNewPassword(t.Context(), "ann", ""); got != "abc " || err != nil {
			t.Errorf("%s: got %q, %v", form, got, err)
		}
	}
}
