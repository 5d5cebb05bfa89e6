package tablescan

import (
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"
	"golang.org/x/text/unicode/norm"
)

// Fold returns the same tuple for texts that differ only in case, accents and spaces at their ends.
func (t Tuple) Fold() Tuple {
	return t.mapTexts(func(text string) []byte { return []byte(withoutDigraphs(baseLettersOf(text), "")) })
}

// FoldWidely returns the same tuple for texts that a usual collation takes to be equal. In those of European languages, ä may be
// a, ae or æ, and ü may be y. It gives many different words the same tuple, so it is only for finding candidates.
func (t Tuple) FoldWidely() Tuple {
	collator, _ := collators.Get().(*collate.Collator)
	defer collators.Put(collator)

	var buffer collate.Buffer
	return t.mapTexts(func(text string) []byte {
		return collator.KeyFromString(&buffer, withoutDigraphs(strings.Map(lookalikeOf, baseLettersOf(text)), "aou"))
	})
}

var collators = sync.Pool{New: func() any { return collate.New(language.Und, collate.Loose) }}

func (t Tuple) mapTexts(convert func(string) []byte) Tuple {
	texts := t.Texts()
	for i, text := range texts {
		if text != nil {
			texts[i] = convert(string(text))
		}
	}
	return TupleOf(texts...)
}

func baseLettersOf(text string) string {
	return strings.Map(func(r rune) rune {
		switch r = unicode.ToLower(r); {
		case unicode.Is(unicode.Mn, r):
			return -1
		case r == 'ß':
			return 's'
		}
		return r
	}, strings.TrimRight(norm.NFKD.String(text), " "))
}

// lookalikeOf returns the letter that some collation takes another one for. MySQL's default for latin1 is Swedish, and has three
// brackets among those.
func lookalikeOf(r rune) rune {
	const lastOfBasicPlane = 0xffff
	switch r {
	case 'æ', '[', '\\':
		return 'a'
	case 'œ', 'ø', ']':
		return 'o'
	case 'ı':
		return 'i'
	case 'y':
		return 'u'
	case 'w':
		return 'v'
	}
	if r > lastOfBasicPlane { // general_ci tells none of these apart
		return unicode.ReplacementChar
	}
	return r
}

// withoutDigraphs shortens what may stand for a single letter: ss, and a double a or an e after one of some vowels.
func withoutDigraphs(text, umlauts string) string {
	var last rune
	return strings.Map(func(r rune) rune {
		if r == 's' && last == 's' || (r == 'e' || r == 'a' && last == 'a') && strings.ContainsRune(umlauts, last) {
			return -1
		}
		last = r
		return r
	}, text)
}
