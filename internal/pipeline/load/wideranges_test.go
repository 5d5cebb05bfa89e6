package load

import "testing"

func TestOnlyWideNativeRowsGetLongerRanges(t *testing.T) {
	for _, c := range []struct {
		format         Format
		rowBytes, want int
	}{
		{InNative, 1024, WideRangeFactor * rangeBytes},
		{InNative, 128, rangeBytes},
		{InColumns, 1024, rangeBytes},
	} {
		l := load{rangeRows: 1024}
		for range 10 {
			rows := l.rangeRows
			l.adapt(Start{Rows: rows}, Report{Format: c.format, Rows: int64(rows), Bytes: int64(rows * c.rowBytes)})
		}

		if got := l.rangeRows * c.rowBytes; got != c.want || l.isWide != (c.want > rangeBytes) {
			t.Errorf("%+v: a range has %d bytes, and isWide is %t", c, got, l.isWide)
		}
	}
}
