package javaregexp

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// ErrUnclosed means that a pattern ends between brackets of any kind.
var ErrUnclosed = errors.New("a bracket is not closed")

var errUnsupported = errors.New("not supported")

// maxDepth limits how deep groups and classes are nested.
const maxDepth = 100

const (
	anyCharacter = `[\s\S]`
	notLineEnd   = `[^\n\r\u0085\u2028\u2029]`
	lastLineEnd  = `(?=(?:\r\n|(?<!\r)\n|[\r\u0085\u2028\u2029])?\z)`
	word         = `[a-zA-Z0-9_]`
	wordBoundary = `(?<=` + word + `)(?!` + word + `)|(?<!` + word + `)(?=` + word + `)`
)

// barrier matches the empty text. It stands at the end of each group and around each alternative, and keeps the optimizer of
// regexp2 out of them: that takes exponential time for nested groups, and for alternatives with common beginnings. A group with
// a name is numbered after all others.
const barrier = `(?<barrier>)`

// anchors contains the translations of what matches a place.
var anchors = map[string]string{
	`^`:  `\A`,
	`\A`: `\A`,
	`\G`: `\A`,
	`$`:  lastLineEnd,
	`\Z`: lastLineEnd,
	`\z`: `\z`,
	`\b`: `(?=` + wordBoundary + `)`,
	`\B`: `(?!` + wordBoundary + `)`,
}

var (
	escapeOrQuoteSyntax = regexp.MustCompile(`(?s)\\Q(.*?)(?:\\E|$)|\\.`)
	anchorSyntax        = regexp.MustCompile(`^(?:[$^]|\\[AGZzbB])`)
	quantifierSyntax    = regexp.MustCompile(`^([?*+]|\{(\d+)(?:,\d*)?\})([?+]?)`)
	flagsSyntax         = regexp.MustCompile(`^\(\?([a-zA-Z]*)(?:-([a-zA-Z]*))?([:)])`)
	groupSyntax         = regexp.MustCompile(`^\((?:\?(<?[=!]|>)|\?<([a-zA-Z][a-zA-Z0-9]*)>)?`)
)

// expandQuotes replaces the characters between \Q and \E by their numbers.
func expandQuotes(pattern string) string {
	return escapeOrQuoteSyntax.ReplaceAllStringFunc(pattern, func(escape string) string {
		if !strings.HasPrefix(escape, `\Q`) {
			return escape
		}

		var out strings.Builder
		for _, r := range escapeOrQuoteSyntax.FindStringSubmatch(escape)[1] {
			fmt.Fprintf(&out, `\x{%x}`, r)
		}
		return out.String()
	})
}

// translator reads a pattern from left to right. A method that is named after a part of a pattern reads that part, and
// returns its translation.
type translator struct {
	scope
	rest string // what was not read yet
	err  error  // the first one

	mayBeEmpty bool // the part that was read last can match without taking a character

	cost cost

	groupCount int       // of the translation so far
	captures   []capture // of the pattern so far
}

// scope contains what is restored at the end of a group.
type scope struct {
	depth            int
	ignoresCase      bool
	dotMatchesAll    bool
	isInLookbehind   bool
	isInIntersection bool
}

// fail notes an error, and drops the rest of the pattern so that all loops end.
func (t *translator) fail(err error) {
	if t.err == nil {
		t.err = err
	}
	t.rest = ""
}

func (t *translator) refuse(what string) {
	t.fail(fmt.Errorf("%s is %w", what, errUnsupported))
}

func (t *translator) isAt(text string) bool {
	return strings.HasPrefix(t.rest, text)
}

// skip reads a text if it comes next, and reports whether it did.
func (t *translator) skip(text string) (isFound bool) {
	t.rest, isFound = strings.CutPrefix(t.rest, text)
	return isFound
}

// scan reads what has a syntax if that comes next, and returns its submatches. Otherwise it returns nil.
func (t *translator) scan(syntax *regexp.Regexp) []string {
	match := syntax.FindStringSubmatch(t.rest)
	if match != nil {
		t.skip(match[0])
	}
	return match
}

func (t *translator) nextRune() rune {
	r, size := utf8.DecodeRuneInString(t.rest)
	t.rest = t.rest[size:]
	return r
}

// enter is called after an opening bracket. It returns the scope to be given to leave.
func (t *translator) enter() (outer scope) {
	outer = t.scope
	t.depth++
	if t.depth > maxDepth {
		t.refuse(fmt.Sprintf("nesting more than %d brackets", maxDepth))
	}
	return outer
}

// leave reads a closing bracket.
func (t *translator) leave(bracket string, outer scope) {
	if !t.skip(bracket) {
		t.fail(ErrUnclosed)
	}
	t.scope = outer
}

func (t *translator) alternatives() string {
	sequences := []string{t.sequence()}
	mayBeEmpty := t.mayBeEmpty
	for t.skip("|") {
		sequences = append(sequences, t.sequence())
		mayBeEmpty = mayBeEmpty || t.mayBeEmpty
	}

	t.mayBeEmpty = mayBeEmpty
	if len(sequences) == 1 {
		return sequences[0] + barrier
	}
	return barrier + strings.Join(sequences, barrier+"|"+barrier) + barrier
}

func (t *translator) sequence() string {
	var out strings.Builder
	mayBeEmpty := true
	for t.rest != "" && !t.isAt(")") && !t.isAt("|") {
		before := t.cost
		if atom := t.atom(); atom != "" {
			out.WriteString(t.repetition(atom, before))
			mayBeEmpty = mayBeEmpty && t.mayBeEmpty
		}
	}

	t.mayBeEmpty = mayBeEmpty
	return out.String()
}

// atom reads what a quantifier can follow. If it finds flags instead, it sets them and returns "".
func (t *translator) atom() string {
	if match := t.scan(anchorSyntax); match != nil {
		t.mayBeEmpty = true
		return anchors[match[0]]
	}
	if match := t.scan(flagsSyntax); match != nil {
		return t.flags(match[1], match[2], match[3])
	}
	if match := t.scan(groupSyntax); match != nil {
		if match[1] == "" {
			t.addCapture(match[2])
		}
		return t.group(cmp.Or(match[1], ":"))
	}

	t.mayBeEmpty = false
	if class := t.class(); class != "" {
		return class
	}

	switch {
	case t.dotMatchesAll && t.skip("."):
		return anyCharacter
	case t.skip("."):
		return notLineEnd
	case t.isAt("{") && !strings.Contains(t.rest, "}"):
		t.fail(ErrUnclosed)
	case t.isAt("{"):
		t.refuse("a { that does not repeat a character or a group")
	case t.isAt("*"), t.isAt("+"), t.isAt("?"):
		t.fail(fmt.Errorf("a %c has nothing to repeat; any text is matched by .*", t.nextRune()))
	}

	r := t.character()
	return t.rangeOf(r, r)
}

// flags sets flags. If they end with a colon, they only apply to the group that follows, which is read too.
func (t *translator) flags(on, off, end string) string {
	if unknown := strings.Trim(on+off, "is"); unknown != "" {
		t.refuse("the flag " + unknown[:1])
	}

	outer := t.scope
	t.ignoresCase = (t.ignoresCase || strings.Contains(on, "i")) && !strings.Contains(off, "i")
	t.dotMatchesAll = (t.dotMatchesAll || strings.Contains(on, "s")) && !strings.Contains(off, "s")
	if end == ")" {
		return ""
	}

	group := t.group(":")
	t.scope = outer
	return group
}

// addCapture notes that the next group captures.
func (t *translator) addCapture(name string) {
	if indexOfName(t.captures, name) >= 0 {
		t.fail(fmt.Errorf("two groups are named %s", name))
	}
	t.captures = append(t.captures, capture{name: name, number: t.groupCount + 1})
}

// group reads the rest of a group. Its kind is what follows "(?".
func (t *translator) group(kind string) string {
	if kind == ">" && t.isInLookbehind { // regexp2 matches a lookbehind backwards, and Java forwards
		t.refuse("an atomic group in a lookbehind")
	}

	t.groupCount++
	t.cost.groups++
	before := t.cost
	outer := t.enter()
	t.isInLookbehind = t.isInLookbehind || strings.HasPrefix(kind, "<")
	content := t.alternatives()
	t.leave(")", outer)

	isLookaround := strings.ContainsAny(kind, "=!")
	t.mayBeEmpty = t.mayBeEmpty || isLookaround
	if strings.HasSuffix(kind, "=") && t.cost.repeatedGroups > before.repeatedGroups {
		t.cost.lookaroundsWithRepeats++
	}

	// Unless a group captures, regexp2 merges the repetitions in and around it, even possessive ones.
	return "((?" + kind + content + "))"
}

// repetition reads the quantifier of an atom, if it has one. before is the cost without the atom.
func (t *translator) repetition(atom string, before cost) string {
	match := t.scan(quantifierSyntax)
	if match == nil {
		return atom
	}

	count, isPossessive := match[1], match[3] == "+"
	isUnlimited := count == "*" || count == "+" || strings.HasSuffix(count, ",}")
	if t.isInLookbehind && (isPossessive || isUnlimited) {
		t.refuse("the quantifier " + match[0] + " in a lookbehind")
	}

	minimum, _ := strconv.Atoi(match[2]) // 0 without braces
	if minimum > 1 && t.mayBeEmpty {     // Java ends a repetition after an empty round, and regexp2 does not
		t.refuse(count + " after something that can be empty")
	}
	if count != "?" {
		if err := t.cost.addRepetition(minimum, before); err != nil {
			t.fail(err)
		}
	}
	isOptional := minimum == 0 && count != "+"
	t.mayBeEmpty = t.mayBeEmpty || isOptional

	if isPossessive { // Java does not go back into an earlier round either
		return "(?>(?>" + atom + ")" + count + ")"
	}
	return "(?:" + atom + ")" + match[0]
}
