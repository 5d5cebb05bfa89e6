package connectapi

import (
	"strings"
	"testing"
)

func TestTextOfAValueIsBounded(t *testing.T) {
	const count = 200_000
	element := NewStruct("").Field(strings.Repeat("n", 1000), Int32Schema).MustBuild()
	encoded := AppendEnd(append(AppendBlock(nil, count), make([]byte, count)...))

	text, err := NewValue(NewArray(element).MustBuild(), encoded).AppendText(nil)

	if KindOf(err) != Data || len(text) > 0 {
		t.Errorf("got %d bytes, %v", len(text), err)
	}
}
