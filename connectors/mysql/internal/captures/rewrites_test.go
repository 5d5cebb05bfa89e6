package captures

import (
	"testing"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

func TestALongerTypeOfTheSameKindKeepsValues(t *testing.T) {
	for change, want := range map[[2]string]bool{
		{"text", "longtext"}:     true,
		{"tinyblob", "blob"}:     true,
		{"longtext", "text"}:     false,
		{"text", "longblob"}:     false,
		{"datetime", "longtext"}: false,
	} {
		if got := keepsValues(schema.Column{Type: change[0]}, schema.Column{Type: change[1]}); got != want {
			t.Errorf("from %s to %s: got %v, want %v", change[0], change[1], got, want)
		}
	}
}
