package fullschema

import "testing"

func TestAMisplacedLabelStopsACutoverAndAnExtraOneDoesNot(t *testing.T) {
	wanted := []string{"sad", "fine", "glad"}

	extra := refusal{cause: compareLabels([]string{"sad", "ok", "fine", "glad"}, wanted)}
	misplaced := refusal{cause: compareLabels([]string{"sad", "ok", "glad", "fine"}, wanted)}

	if extra.cause == nil || extra.isAvoidable() || misplaced.cause == nil || !misplaced.isAvoidable() {
		t.Errorf("an extra label gives %v, and a misplaced one %v", extra.cause, misplaced.cause)
	}
}
