package transform

import (
	"errors"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/truncation"
)

func TestTruncationBecomesAMarkerInTheTopicOfItsRows(t *testing.T) {
	const (
		unwrap   = "ExtractNewRecordState"
		rename   = "RegexRouter; regex=shop.(.*); replacement=$1"
		ofOrders = " if TopicNameMatches; pattern=shop.orders"
		ofOthers = " if TopicNameMatches; pattern=other"
		split    = "split"
	)
	for setup, want := range map[string]string{
		unwrap: "shop.orders",
		unwrap + "; delete.tombstone.handling.mode=rewrite; add.fields=op": "shop.orders",
		unwrap + "; delete.tombstone.handling.mode=drop":                   dropped,
		"ExtractField$Value; field=after":                                  "shop.orders",

		unwrap + " >> ValueToKey; fields=id >> HoistField$Key; field=k >> HoistField$Value; field=v": "shop.orders",
		unwrap + " >> TombstoneHandler; behavior=fail >> Filter if RecordIsTombstone":                "shop.orders",

		rename + " >> " + unwrap:                              "orders",
		unwrap + " >> " + rename:                              "orders",
		unwrap + " >> " + rename + ofOthers:                   "shop.orders",
		unwrap + " >> Filter" + ofOrders:                      dropped,
		unwrap + " >> Filter" + ofOthers:                      "shop.orders",
		unwrap + "; route.by.field=name":                      split,
		unwrap + " >> TimestampRouter":                        split,
		unwrap + " >> TimestampRouter" + ofOthers:             "shop.orders",
		unwrap + " >> " + rename + " if HasHeaderKey; name=h": split,
	} {
		for _, s := range []*connectapi.Schema{eventSchema, nil} {
			r := &Record{Topic: "shop.orders", Value: eventOf(s, "t", "null", "null")}

			keep, err := newChain(t, setup).Apply(t.Context(), r)

			got := r.Topic
			switch table, isMarker := truncation.MarkerTable(r.Key, r.Value, r.Headers); {
			case errors.Is(err, ErrSplitTruncation):
				got = split
			case err != nil:
				t.Fatalf("%s: %v", setup, err)
			case !keep:
				got = dropped
			case !isMarker || table != "..orders":
				t.Errorf("%s: got %v", setup, describeRecord(r))
			}
			if got != want {
				t.Errorf("%s: got %s, want %s", setup, got, want)
			}
		}
	}
}
