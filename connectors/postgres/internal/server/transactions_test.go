package server

import "testing"

func TestVisibilityAcrossTheWrapOfTransactionIDs(t *testing.T) {
	v := parseVisibility("4294967290:4294967301:4294967290,4294967299") // the last two are 5 and 3 in the log

	for xid, want := range map[uint32]bool{4294967289: true, 4294967290: false, 4294967295: true, 3: false, 4: true, 5: false, 900: false} {
		if got := v.Has(xid); got != want {
			t.Errorf("has %d: got %v, want %v", xid, got, want)
		}
	}
}
