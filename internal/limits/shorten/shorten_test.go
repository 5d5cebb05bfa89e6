package shorten

import "testing"

func TestTextsAreCutBetweenCharacters(t *testing.T) {
	const text = "aäöüz" // 8 bytes

	for _, c := range []struct{ got, want string }{
		{Cut(text, 8), text},
		{Cut(text, 4), "aä"},
		{End(text, 8), text},
		{End(text, 4), "aä…"},
		{EndWithCount(text, 8), text},
		{EndWithCount(text, 4), "aä… (5 bytes left out)"},
		{Middle(text, 8, "…"), text},
		{Middle(text, 4, "…"), "a…z"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
