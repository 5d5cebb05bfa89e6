package load

import (
	"context"
	"log/slog"
	"reflect"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

func nativeOffer(types ...string) Offer {
	return Offer{Native: tablestream.NativeFormat{Name: tablestream.PostgreSQLCopy, Types: types}}
}

func TestAReaderIsOfferedWhatAllTargetsTake(t *testing.T) {
	columns, differs := Offer{Columns: true}, Offer{Obstacle: "its targets take different formats"}
	for _, c := range []struct{ a, b, want Offer }{
		{columns, columns, columns},
		{nativeOffer("text"), nativeOffer("text"), nativeOffer("text")},
		{nativeOffer("text"), nativeOffer("date"), differs},
		{nativeOffer("text"), columns, differs},
		{columns, Offer{}, Offer{Obstacle: "target b takes only rows"}},
	} {
		if got := commonOffer([]string{"a", "b"}, []writeResult{{Offer: c.a}, {Offer: c.b}}); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v and %+v give %+v, want %+v", c.a, c.b, got, c.want)
		}
	}
}

func TestRefusedNativeRowsAreReadAgainAsRows(t *testing.T) {
	l := newCopier(&Worker{Log: slog.New(slog.DiscardHandler)}, 0)
	l.opened.Store(&openedOffer{Offer: nativeOffer("text"), load: 7})
	j := &job{assignment: assignment{Load: 7}, ctx: context.Background()}
	if l.offerFor(j).Native.Name == "" {
		t.Fatal("the native format is not offered")
	}

	failure := l.fallBackToRows(j, &Failure{Kind: TargetFailed})

	if offer := l.offerFor(j); failure.Kind != Released || !offer.isEmpty() {
		t.Errorf("the failure is %+v, and the next offer %+v", failure, offer)
	}
}
