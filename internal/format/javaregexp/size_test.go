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

func TestCountsThatWouldTakeMuchMemoryAreRefused(t *testing.T) {
	for _, pattern := range []string{"a{2000000000}", "a{99999999999999999999}", strings.Repeat("a{9000}", 3)} {
		if _, err := CompileIgnoringCase(pattern); err == nil {
			t.Errorf("%s was compiled", pattern)
		}
	}
	if _, err := Compile("^(.{4000}).{0,2000000000}"); err != nil {
		t.Error(err)
	}
}

func TestGroupsThatWouldPileUpAreRefused(t *testing.T) {
	for _, pattern := range []string{`(?:(?=(?:(?>()()).)*).)*`, `(?:(?=(a)+).){9}`, "(?>" + strings.Repeat("()", 600) + ".)*"} {
		if _, err := Compile(pattern); err == nil {
			t.Errorf("%.50s was compiled", pattern)
		}
	}
	for _, pattern := range []string{`(?:(?!(a|b)+).)*`, `,(?=(?:[^"]*"[^"]*")*$)`, `((?=\w+).)*`, strings.Repeat("(a)?", 600)} {
		if _, err := Compile(pattern); err != nil {
			t.Errorf("%.50s: %v", pattern, err)
		}
	}
}
