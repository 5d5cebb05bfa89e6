package regexpsize

import (
	"regexp"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Some short patterns take milliseconds to parse. To ignore case, the parser visits each character of a range, and it
// copies a table for each class such as \pL. That work counts as instructions, and a pattern with too much of it is not
// parsed at all.
const (
	lastCasedRune       = 0x1e943
	stepsPerClass       = 2500
	stepsPerInstruction = 250
	maxSteps            = 3 * lastCasedRune
	tooMany             = 1 << 24 // more instructions than any caller allows
)

var (
	ignoreCaseFlag = regexp.MustCompile(`\(\?[msU]*i`)
	rangeEnd       = regexp.MustCompile(`-(?:\\x\{([[:xdigit:]]+)|[^\x00-\x7f])`)
)

// Instructions estimates the size of a pattern without compiling it. An instruction takes about 40 bytes. For a pattern
// that is not valid, only the work of parsing it counts.
func Instructions(pattern string) int {
	steps := stepsToParse(pattern)
	if steps > maxSteps {
		return tooMany
	}

	instructions := steps / stepsPerInstruction
	if parsed, err := syntax.Parse(pattern, syntax.Perl); err == nil {
		instructions += count(parsed)
	}
	return instructions
}

// stepsToParse estimates the work that does not depend on the length of a pattern. Each range counts from zero.
func stepsToParse(pattern string) int {
	steps := stepsPerClass * (strings.Count(pattern, `\p`) + strings.Count(pattern, `\P`))
	if !ignoreCaseFlag.MatchString(pattern) {
		return steps
	}

	for _, match := range rangeEnd.FindAllStringSubmatch(pattern, -1) {
		end, _ := utf8.DecodeLastRuneInString(match[0])
		if digits := match[1]; digits != "" {
			n, _ := strconv.ParseInt(digits, 16, 32) // one that is too large becomes the largest
			end = rune(n)
		}
		steps += int(min(end, lastCasedRune))
	}
	return steps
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
