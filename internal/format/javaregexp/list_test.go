package javaregexp

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestListsAreSplitAtUnescapedCommas(t *testing.T) {
	got := SplitList(` a ,, b{1\,2},c\\,[d,e], `)

	if want := []string{"a", `b{1\,2}`, `c\\`, "[d", "e]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEscapedCommasBelongToThePattern(t *testing.T) {
	patterns, err := CompileList(`a{1\,2}, b\,c`)
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]bool{"aA": true, "aaa": false, "b,c": true, "c": false} {
		if got, err := patterns.Match(name); got != want || err != nil {
			t.Errorf("%s: got %t and %v, want %t", name, got, err, want)
		}
	}
}

func TestCommaBetweenBracketsIsExplained(t *testing.T) {
	for _, list := range []string{"a{1,2}", "[a,b]", "(a,b)"} {
		if _, err := CompileList(list); err == nil || !strings.Contains(err.Error(), "needs a backslash") {
			t.Errorf("%s: got %v", list, err)
		}
	}
}

func TestMatchingEndsAtTheTimeLimit(t *testing.T) {
	patterns, err := CompileList(`(.*a|a.*)+(?=b).c?`)
	if err != nil {
		t.Fatalf("got no pattern with a time limit: %v", err)
	}
	if whole, part := patterns[0].whole.MatchTimeout, patterns[0].part.MatchTimeout; whole != MatchTimeout || part != MatchTimeout {
		t.Errorf("the limits are %s and %s by default", whole, part)
	}
	patterns[0].SetTimeout(50 * time.Millisecond)

	_, err = patterns.Match(strings.Repeat("a", 64))

	if err == nil || !strings.Contains(err.Error(), "make it simpler") {
		t.Errorf("got %v", err)
	}
}
