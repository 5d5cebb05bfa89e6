package tablescan

import (
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"
	"golang.org/x/text/unicode/norm"
)

// Fold returns the same tuple for texts that the usual collations take to be equal. Those are the collations of Unicode that
// ignore case and accents, and MySQL's general_ci.
func (t Tuple) Fold() Tuple { return t.fold("") }

// FoldWidely is like Fold, but also allows for the collations of European languages, in which ä may be a, ae or æ, and ü may be y.
// It gives many different words the same tuple, so it is for finding candidates.
func (t Tuple) FoldWidely() Tuple { return t.fold("aou") }

// lookalikes has the letters that some collation of a language takes for another one. MySQL's default for latin1 is Swedish,
// and has three brackets among them.
var lookalikes = strings.NewReplacer("y", "u", "w", "v", "æ", "a", "[", "a", `\`, "a", "œ", "o", "ø", "o", "]", "o")

var collators = sync.Pool{New: func() any { return collate.New(language.Und, collate.Loose) }}

// fold takes the vowels after which an e may stand for an umlaut. With any, it also replaces the lookalikes.
func (t Tuple) fold(umlauts string) Tuple {
	collator, _ := collators.Get().(*collate.Collator)
	defer collators.Put(collator)

	var buffer collate.Buffer
	texts := t.Texts()
	for i, text := range texts {
		if text == nil {
			continue
		}

		plain := strings.Map(baseLetter, norm.NFKD.String(string(text)))
		if umlauts != "" {
			plain = lookalikes.Replace(plain)
		}
		texts[i] = collator.KeyFromString(&buffer, withoutDigraphs(strings.TrimRight(plain, " "), umlauts))
	}
	return TupleOf(texts...)
}

// baseLetter maps the characters of a decomposed text for [strings.Map].
func baseLetter(r rune) rune {
	const lastOfBasicPlane = 0xffff
	switch r = unicode.ToLower(r); {
	case unicode.Is(unicode.Mn, r):
		return -1
	case r == 'ı':
		return 'i'
	case r == 'ß':
		return 's'
	case r > lastOfBasicPlane: // general_ci tells none of these apart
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
