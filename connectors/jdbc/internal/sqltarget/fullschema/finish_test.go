package fullschema

import (
	"testing"

	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

func TestAMisplacedLabelStopsACutoverAndAnExtraOneDoesNot(t *testing.T) {
	m := NewManager(&store.Store{Dialect: withoutCauses{}})

	extra, misplaced := m.isAvoidable(dialect.Refusal{Cause: ErrOtherLabels}), m.isAvoidable(dialect.Refusal{Cause: ErrLabelOrder})

	if extra || !misplaced {
		t.Errorf("an extra label stops it: %v; a misplaced one: %v", extra, misplaced)
	}
}

type withoutCauses struct{ dialect.Dialect }

func (withoutCauses) CauseOf(error) dialect.Cause { return dialect.OtherCause }
