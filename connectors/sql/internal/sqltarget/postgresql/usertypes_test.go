package postgresql

import (
	"errors"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
)

func TestAnExtraLabelIsToldFromAMisplacedOne(t *testing.T) {
	wanted := []string{"sad", "fine", "glad"}

	extra := compareLabels([]string{"sad", "ok", "fine", "glad"}, wanted)
	misplaced := compareLabels([]string{"sad", "ok", "glad", "fine"}, wanted)

	if !errors.Is(extra, fullschema.ErrOtherLabels) || !errors.Is(misplaced, fullschema.ErrLabelOrder) {
		t.Errorf("an extra label gives %v, and a misplaced one %v", extra, misplaced)
	}
}
