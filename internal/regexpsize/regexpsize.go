package regexpsize

import "regexp/syntax"

// Instructions estimates the size of a pattern without compiling it. An instruction takes about 40 bytes. The result is 0 for
// a pattern that is not valid.
func Instructions(pattern string) int {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return 0
	}
	return count(parsed)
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
