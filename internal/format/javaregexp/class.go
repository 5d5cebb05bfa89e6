package javaregexp

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// shorthands contains the classes that are a backslash and a letter. The capital letter means all other characters.
var shorthands = map[string]string{
	"d": `[0-9]`,
	"w": word,
	"s": `[ \t-\r]`,
	"h": `[ \t\u00a0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000]`,
	"v": `[\n-\r\u0085\u2028\u2029]`,
}

var posixClasses = map[string]string{
	"ASCII":  `[\x00-\x7f]`,
	"Alnum":  `[a-zA-Z0-9]`,
	"Alpha":  `[a-zA-Z]`,
	"Blank":  `[ \t]`,
	"Cntrl":  `[\x00-\x1f\x7f]`,
	"Digit":  `[0-9]`,
	"Graph":  `[!-~]`,
	"Lower":  `[a-z]`,
	"Print":  `[ -~]`,
	"Punct":  `[!-/:-@\x5b-\x60{-~]`,
	"Space":  `[ \t-\r]`,
	"Upper":  `[A-Z]`,
	"XDigit": `[0-9a-fA-F]`,
}

var controlCharacters = map[rune]rune{'a': '\a', 'e': '\x1b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

var (
	shorthandSyntax = regexp.MustCompile(`^\\([dwshvDWSHV])`)
	propertySyntax  = regexp.MustCompile(`^\\([pP])(\{[^}]*\}|[A-Z])`)
	hexSyntax       = regexp.MustCompile(`^(?:x[[:xdigit:]]{2}|u[[:xdigit:]]{4}|x\{[[:xdigit:]]+\})`)
	octalSyntax     = regexp.MustCompile(`^0(?:[0-3][0-7]{2}|[0-7]{1,2})`)
)

// class reads a class of characters in any form. It returns "" if something else comes next.
func (t *translator) class() string {
	if t.skip("[") {
		return t.bracketClass()
	}

	if match := t.scan(shorthandSyntax); match != nil {
		if class, isLower := shorthands[match[1]]; isLower {
			return class
		}
		return negate(shorthands[strings.ToLower(match[1])])
	}

	if match := t.scan(propertySyntax); match != nil {
		class := t.classOfProperty(strings.Trim(match[2], "{}"))
		if match[1] == "P" {
			return negate(class)
		}
		return class
	}
	return ""
}

func negate(class string) string {
	return "(?:(?!" + class + ")" + anyCharacter + ")"
}

func (t *translator) classOfProperty(name string) string {
	category := strings.TrimPrefix(name, "Is")

	switch {
	case t.ignoresCase && (name == "Lower" || name == "Upper"):
		return posixClasses["Alpha"]
	case posixClasses[name] != "":
		return posixClasses[name]
	case t.ignoresCase && (category == "Ll" || category == "Lu" || category == "Lt"):
		return `[\p{Ll}\p{Lu}\p{Lt}]`
	case unicode.Categories[category] != nil:
		return `\p{` + category + `}`
	case strings.HasPrefix(name, "Is") && unicode.Scripts[category] != nil:
		return `\p{` + category + `}`
	}

	t.refuse(`the class \p{` + name + `}`)
	return anyCharacter
}

// bracketClass reads what follows a [.
func (t *translator) bracketClass() string {
	outer := t.enter()
	isNegated := t.skip("^")

	class := t.intersection()
	t.leave("]", outer)

	if isNegated {
		return negate(class)
	}
	return class
}

// intersection reads up to the end of a class. Each && becomes a lookahead.
func (t *translator) intersection() string {
	class := t.union()
	for t.skip("&&") {
		t.enter() // the translation is nested once more
		t.isInIntersection = true
		if t.isAt("]") || t.isAt("&") {
			t.refuse("a && without a class after it")
		}
		class = "(?:(?=" + class + ")" + t.rightOperand() + ")"
	}
	return class
}

// rightOperand reads what follows a &&. Java takes the classes in brackets that come first as members of their own, so a
// later && applies only to the members after them.
func (t *translator) rightOperand() string {
	var members []string
	for t.isAt("[") {
		members = append(members, t.member())
	}
	if len(members) == 0 {
		return t.union()
	}

	if t.rest != "" && !t.isAt("]") && !t.isAt("&&") {
		members = append(members, t.intersection())
	}
	return "(?>" + strings.Join(members, "|") + ")"
}

// union reads the members of a class, up to its end or to &&. The first member may be a ].
func (t *translator) union() string {
	if t.isAt("&&") {
		t.refuse("a && without a class before it")
	}

	members := []string{t.member()}
	for t.rest != "" && !t.isAt("]") && !t.isAt("&&") {
		members = append(members, t.member())
	}
	return "(?>" + strings.Join(members, "|") + ")"
}

func (t *translator) member() string {
	if class := t.class(); class != "" {
		return class
	}

	if t.isInIntersection && t.isAt("&") { // Java ends the intersection there
		t.refuse("an unescaped & after &&")
	}

	first := t.character()
	if t.isAt("-]") || t.isAt("-[") || !t.skip("-") {
		return t.rangeOf(first, first)
	}

	last := t.character()
	if last < first {
		t.fail(fmt.Errorf("the range %c-%c ends before it begins", first, last))
	}
	return t.rangeOf(first, last)
}

// rangeOf returns the class of a range of characters. Case is only ever ignored for ASCII letters.
func (t *translator) rangeOf(first, last rune) string {
	var out strings.Builder
	add := func(from, to, shift rune) {
		if from <= to {
			fmt.Fprintf(&out, `\x{%x}-\x{%x}`, from+shift, to+shift)
		}
	}

	add(first, last, 0)
	if t.ignoresCase {
		add(max(first, 'a'), min(last, 'z'), 'A'-'a')
		add(max(first, 'A'), min(last, 'Z'), 'a'-'A')
	}
	return "[" + out.String() + "]"
}

// character reads one character, which may be escaped.
func (t *translator) character() rune {
	if !t.skip(`\`) {
		return t.nextRune()
	}
	if t.rest == "" {
		t.fail(errors.New("it ends with a backslash"))
	}

	if match := t.scan(hexSyntax); match != nil {
		return t.characterOfNumber(strings.Trim(match[0], "xu{}"), 16)
	}
	if match := t.scan(octalSyntax); match != nil {
		return t.characterOfNumber(match[0], 8)
	}

	r := t.nextRune()
	switch {
	case controlCharacters[r] != 0:
		return controlCharacters[r]
	case r == 'k', '1' <= r && r <= '9':
		t.refuse(`the back reference \` + string(r))
	case r == '0', r <= unicode.MaxASCII && unicode.IsLetter(r):
		t.refuse(`this use of \` + string(r))
	}
	return r
}

func (t *translator) characterOfNumber(digits string, base int) rune {
	number, err := strconv.ParseInt(digits, base, 32)
	if err != nil || !utf8.ValidRune(rune(number)) {
		t.refuse("the character with the number " + digits)
	}
	return rune(number)
}
