package javaregexp

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Replacer replaces what a pattern matches. It is safe for concurrent use.
type Replacer struct {
	*Regexp
	texts      []string // the text before each reference, and the one after the last
	references []capture
}

// Replacer reads a replacement in Java's syntax: $1 and ${name} stand for groups, and a backslash escapes the next
// character.
func (r *Regexp) Replacer(replacement string) (*Replacer, error) {
	replacer := &Replacer{Regexp: r}

	var text strings.Builder
	for rest := replacement; rest != ""; {
		switch rest[0] {
		case '\\':
			if len(rest) == 1 {
				return nil, errors.New("it ends with a backslash")
			}
			text.WriteByte(rest[1])
			rest = rest[2:]

		case '$':
			group, after, err := r.cutReference(rest[1:])
			if err != nil {
				return nil, err
			}
			replacer.texts = append(replacer.texts, text.String())
			replacer.references = append(replacer.references, group)
			text.Reset()
			rest = after

		default:
			text.WriteByte(rest[0])
			rest = rest[1:]
		}
	}

	replacer.texts = append(replacer.texts, text.String())
	return replacer, nil
}

// cutReference reads what follows a $. A number has as many digits as still name a group.
func (r *Regexp) cutReference(text string) (group capture, rest string, err error) {
	if strings.HasPrefix(text, "{") {
		name, rest, isClosed := strings.Cut(text[1:], "}")
		if !isClosed {
			return capture{}, "", ErrUnclosed
		}
		index := indexOfName(r.groups, name)
		if index < 0 {
			return capture{}, "", fmt.Errorf("the regular expression has no group (?<%s>...)", name)
		}
		return r.groups[index], rest, nil
	}

	if !startsWithDigit(text) {
		return capture{}, "", errors.New(`a $ must be followed by a group, as in $1 or ${name}; a dollar sign is \$`)
	}
	number, rest := int(text[0]-'0'), text[1:]
	if number >= len(r.groups) {
		return capture{}, "", fmt.Errorf("the regular expression has no group %d", number)
	}

	for startsWithDigit(rest) {
		longer := number*10 + int(rest[0]-'0')
		if longer >= len(r.groups) {
			break
		}
		number, rest = longer, rest[1:]
	}
	return r.groups[number], rest, nil
}

func startsWithDigit(text string) bool {
	return text != "" && '0' <= text[0] && text[0] <= '9'
}

// indexOfName returns the index of the group with a name, or -1.
func indexOfName(groups []capture, name string) int {
	return slices.IndexFunc(groups, func(c capture) bool { return name != "" && c.name == name })
}

// ReplaceFirst replaces the first match in a text, as Java's Matcher.replaceFirst does. It only fails if that takes
// longer than [MatchTimeout].
func (r *Replacer) ReplaceFirst(text string) (string, error) {
	runes := []rune(text)
	match, err := r.part.FindRunesMatch(runes)
	if err != nil {
		return "", r.matchError(text, err)
	}
	if match == nil {
		return text, nil
	}

	var out strings.Builder
	out.WriteString(string(runes[:match.RuneIndex]))
	for i, group := range r.references {
		out.WriteString(r.texts[i])
		out.WriteString(match.GroupByNumber(group.number).String())
	}
	out.WriteString(r.texts[len(r.references)])
	out.WriteString(string(runes[match.RuneIndex+match.RuneLength:]))
	return out.String(), nil
}
