package javaregexp

import (
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:slowrace These tests mostly compute in one goroutine.

var names = slices.Concat(
	strings.Split("aAbBcekKsSzZ019_-.&^$[]{}\\ \t\n\r\véÉßſİı\u212a\u00a0\u0085\u2028٣表", ""),
	strings.Fields(`aa ab aB ba bb a1 a_ a- a] a.b aaa aab aba abb abab aaab shop.orders SHOP.Orders_12 shop.tmp_1`),
	[]string{"", "a\n", "a\r\n", "a b"},
)

// Without barriers in the translation, these do not compile within minutes.
func TestNestedAndOverlappingAlternativesCompile(t *testing.T) {
	var overlapping []string
	for i := range 100 {
		overlapping = append(overlapping, strings.Repeat("a", i)+"b")
	}
	nested := func(open, end string) string { return strings.Repeat(open, 60) + "b" + strings.Repeat(end, 60) }

	for _, pattern := range []string{strings.Join(overlapping, "|"), nested("(a", "|b)"), nested("(b|a", ")"), nested("(?>a", "|b)+")} {
		compiled, err := Compile(pattern)
		if err != nil {
			t.Fatal(err)
		}
		if isMatch, err := compiled.Matches("aab"); !isMatch {
			t.Errorf("%.20s does not match: %v", pattern, err)
		}
	}
}

// validPatterns must all be translated.
var validPatterns = strings.Fields(`
	shop\.orders(\_\d{1,2})? ^shop\.(?!tmp_).*$ .*(?<!_\d{1,2}) \Qa.b\E \Qa.b a\Q\E+ \Qab\E+ \Q\\E \\Q [\Qa-c\E]
	a*+a a++b a?+a (a|ab){2}+ (?:b+){2}+ (?>a|ab)b a+?b (?<name>a)b a|ab a] } é k s i [a-z] [^k] [Z-a] [à-ÿ]
	\w \W \d \D \s \S \h \H \v \V . (?s). (?-i)a (?-i:a)b (a(?-i))b (?-i)a|b a$\s* a\Z\n a\r$\n \Aa\z \Ga a\b.* a\B.
	\p{ASCII} \p{Alnum} \p{Alpha} \p{Blank} \p{Cntrl} \p{Digit} \p{Graph} \p{Lower} \p{Print} \p{Punct} \p{Space}
	\p{Upper} \p{XDigit} \P{Lower} (?-i)\p{Lower} \pL \p{Lu} \P{Ll} (?-i)\p{IsLu} \p{Nd} \p{IsHan} \p{IsLatin}
	[a[b]] [^a[b]] [a-z&&[^b]] [^a-z&&b] [\w&&\D&&[^_]] [a-z-[b]] [[:alpha:]] []a] [^]a] [a-] [-a] [\w-.] [a&b]
	\x41 \u00e9 \x{8868} \x{1f600} \0101 \t \e \é \- \< [\w&&[^a]b&&c] [\w&&[ab][c]&&[^a]]`)

var invalidPatterns = strings.Fields(`*.a a** a) a)(b (a [a [] [b-a] a{ a{,2} a{2,1} a\ \y \E (?#a) (?P<n>a) [\b]`)

func TestPatternsMatchAsInJava(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	patterns := slices.Concat(validPatterns, invalidPatterns)
	random := generator{rand.New(rand.NewPCG(testenv.Seed(t), 0))}
	for range testenv.Rounds(2000, 30_000) {
		patterns = append(patterns, random.pattern(2), random.characters())
	}

	answers := askJava(t, patterns)

	for i, pattern := range patterns {
		compiled, err := CompileIgnoringCase(pattern)
		if errors.Is(err, errUnsupported) && i >= len(validPatterns) {
			continue
		}
		if isInvalid := answers[i] == "invalid"; isInvalid || err != nil {
			if isInvalid != (err != nil) {
				t.Errorf("%s: the error is %v, but Java answers %.7s", pattern, err, answers[i])
			}
			continue
		}

		// About one random pattern in 15,000 nests repetitions so that it backtracks for seconds, and far longer than in Java.
		if i >= len(validPatterns) {
			compiled.SetTimeout(time.Hour)
		}
		for j, name := range names {
			if got, err := compiled.Matches(name); err != nil || got != (answers[i][j] == '1') {
				t.Errorf("%s on %q: got %t (%v), unlike Java", pattern, name, got, err)
				break
			}
		}
	}
}

func TestWhatIsNotTranslatedIsRefused(t *testing.T) {
	patterns := strings.Fields(`(a)\1 (?x)a (?iu)a \R \X \p{InGreek} \p{javaLowerCase} (?<=a+)b a{2}{3} [a&&] \ud83d`)

	for _, pattern := range append(patterns, strings.Repeat("(", 1000)) {
		if _, err := Compile(pattern); !errors.Is(err, errUnsupported) {
			t.Errorf("%s: got %v", pattern, err)
		}
	}
}

// askJava returns the answer of testdata/Matches.java for each pattern.
func askJava(t *testing.T, patterns []string) []string {
	t.Helper()
	testenv.NeedServers(t)

	java := exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "testdata/Matches.java")
	java.Stdin = strings.NewReader(strings.Join(names, "\x00") + "\x01" + strings.Join(patterns, "\x00"))
	java.Stderr = os.Stderr
	out, err := java.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(out))
}

// generator makes random patterns.
type generator struct{ *rand.Rand }

func (g generator) oneOf(choices string) string {
	fields := strings.Fields(choices)
	return fields[g.IntN(len(fields))]
}

// pattern returns a valid pattern with groups up to a depth.
func (g generator) pattern(depth int) string {
	var out strings.Builder
	for range 1 + g.IntN(3) {
		if depth > 0 && g.IntN(3) == 0 {
			out.WriteString(g.oneOf(`( (?: (?> (?= (?! (?-i: (?s:`) + g.pattern(depth-1) + ")")
		} else {
			out.WriteString(g.oneOf(`a b B . é \w \S \d [ab] [^a] [\w&&[^b]] \p{Lower} \Qa\E ^ $ (?<=a) (?<![ab]b?)`))
		}

		if g.IntN(2) == 0 {
			out.WriteString(g.oneOf(`| | ? * + ?? *? +? ?+ *+ ++ {2} {0,2} {1,}? {2}+`))
		}
	}
	return out.String()
}

// characters returns a text without regard to syntax. Half of them are in the brackets of a class.
func (g generator) characters() string {
	var out strings.Builder
	for range 1 + g.IntN(6) {
		out.WriteString(g.oneOf(`a c Z 1 _ - - ^ & && [ ] [b] [^a] ( ) { } {1} ? + | . \\ \] \w \D \Q \E`))
	}

	if g.IntN(2) == 0 {
		return "[" + out.String() + "]"
	}
	return out.String()
}
