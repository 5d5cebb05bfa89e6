package connectapi

import (
	"errors"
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

func TestNestedStructsCountAgainstTheLimitOfValues(t *testing.T) {
	const depth, count = 25, MaxValues / 20
	element := BooleanSchema
	for range depth {
		element = NewStruct("").Field("a", element).MustBuild()
	}
	encoded := AppendEnd(append(AppendBlock(nil, count), make([]byte, count)...))
	value := NewValue(NewArray(element).MustBuild(), encoded)

	_, decodeErr := value.Decode()
	_, textErr := value.AppendText(nil)
	_, defaultErr := NewArray(element).BuildWithDefault(encoded)

	for _, err := range []error{decodeErr, textErr, defaultErr} {
		if !errors.Is(err, ErrTooManyValues) {
			t.Errorf("got %v", err)
		}
	}
}
