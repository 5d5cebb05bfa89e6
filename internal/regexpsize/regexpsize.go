package regexpsize

import (
	"regexp"
	"regexp/syntax"
)

// To ignore case, the parser visits each character of a range, which takes milliseconds for a wide one. So such a range counts
// as many instructions, and a pattern with more than a few is not parsed at all.
const (
	wideRangeInstructions = 500
	tooMany               = 1 << 24 // more instructions than any caller allows
	maxParsedWideRanges   = 2
)

var (
	ignoreCaseFlag = regexp.MustCompile(`\(\?[msU]*i`)
	wideRangeEnd   = regexp.MustCompile(`-(?:\\x\{[[:xdigit:]]{4}|[\x{1000}-\x{10ffff}])`)
)

// Instructions estimates the size of a pattern without compiling it. An instruction takes about 40 bytes. A pattern that is
// not valid has none.
func Instructions(pattern string) int {
	wideRanges := 0
	if ignoreCaseFlag.MatchString(pattern) {
		wideRanges = len(wideRangeEnd.FindAllStringIndex(pattern, -1))
	}
	if wideRanges > maxParsedWideRanges {
		return tooMany
	}

	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return wideRanges * wideRangeInstructions
	}
	return wideRanges*wideRangeInstructions + count(parsed)
}

func count(re *syntax.Regexp) int {
	instructions := 1 + len(re.Rune)
	if re.Op == syntax.OpCharClass {
		instructions = 1 + len(re.Rune)/10 // one instruction, and the memory for its ranges
	}
	for _, sub := range re.Sub {
		instructions += count(sub)
	}
	return instructions * max(1, re.Min, re.Max)
}

// IsModest reports whether a pattern is not much larger compiled than written.
func IsModest(pattern string) bool { return Instructions(pattern) <= 1000+4*len(pattern) }
