package transform

import "testing"

// The prediction is compared with what the chain really does to a delete and its tombstone.
func TestTombstonesArePredictedAsTheChainMakesThem(t *testing.T) {
	const unwrap, mode = "ExtractNewRecordState", "ExtractNewRecordState; delete.tombstone.handling.mode="

	for _, setup := range []string{
		unwrap, mode + "drop", mode + "rewrite", mode + "rewrite-with-tombstone", mode + "delete-to-tombstone",
		unwrap + "; drop.tombstones=false", unwrap + "; drop.tombstones=true", unwrap + "; delete.handling.mode=none",
		unwrap + "; delete.handling.mode=rewrite; drop.tombstones=false", "UnwrapFromEnvelope",
		unwrap + " >> " + unwrap, unwrap + " >> TombstoneHandler", "TombstoneHandler >> " + unwrap,
		"ExtractField$Value; field=after", "InsertHeader; header=a; value.literal=b",
	} {
		for _, hasTombstone := range []bool{false, true} {
			records := []*Record{inputRecord("delete")}
			if hasTombstone {
				records = append(records, &Record{Topic: "orders"})
			}

			chain, want := newChain(t, setup), false
			for _, r := range records {
				isKept, err := chain.Apply(t.Context(), r)
				if err != nil {
					t.Fatalf("%s: %v", setup, err)
				}
				want = want || isKept && r.Value.IsNull()
			}

			before := Changes{AreEvents: true, HasDeleteEvents: true, HasTombstones: hasTombstone}
			if got := before.After(configOf(setup)).HasTombstones; got != want {
				t.Errorf("%s, after %+v: got %v, want %v", setup, before, got, want)
			}
		}
	}
}
