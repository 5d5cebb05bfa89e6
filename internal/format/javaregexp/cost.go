package javaregexp

import "fmt"

const (
	maxRounds         = 20_000 // regexp2 makes a text of n bytes for (?i)a{n}
	maxRepeatedGroups = 500    // it keeps what a group has matched in each round
)

// cost counts the parts of a pattern for which regexp2 takes much more memory than the pattern's length suggests.
type cost struct {
	rounds                 int // the sum of the minimums of all quantifiers
	groups                 int
	repeatedGroups         int
	lookaroundsWithRepeats int // positive ones that contain a repeated group
}

// addRepetition counts that all which was added since before is repeated. It returns an error if that is too much.
func (c *cost) addRepetition(minimum int, before cost) error {
	c.rounds += min(minimum, maxRounds+1)
	c.repeatedGroups = before.repeatedGroups + c.groups - before.groups

	switch {
	case c.rounds > maxRounds:
		return fmt.Errorf("its counts in braces add up to more than %d: use * or +", maxRounds)
	case c.repeatedGroups > maxRepeatedGroups:
		return fmt.Errorf("it repeats more than %d groups: split it, or make it shorter", maxRepeatedGroups)
	case c.lookaroundsWithRepeats > before.lookaroundsWithRepeats: // each round could go over the whole text again
		return fmt.Errorf("a repeated lookahead or lookbehind that itself repeats a group is %w", errUnsupported)
	}
	return nil
}
