package javaregexp

import (
	"strings"
	"testing"
)

func TestLongListOfNamesIsCompiledButNotAsManyAnchors(t *testing.T) {
	if _, err := CompileIgnoringCase(strings.Repeat("shop.orders|", 500) + "x"); err != nil {
		t.Error(err)
	}
	if _, err := Compile(strings.Repeat("$", 60_000)); err == nil || !strings.Contains(err.Error(), "too complex") {
		t.Errorf("got %v", err)
	}
}
