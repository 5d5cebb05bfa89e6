package providers

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/penstockio/penstock/internal/format/textfile"
)

// ParseProperties reads a file in Java's properties format. It is in UTF-8, unless it has a byte order mark:
//
//   - Lines that begin with # or ! are comments.
//   - Key and value are separated by =, by a colon or by blanks.
//   - A backslash at the end of a line continues it on the next one.
//   - \t, \n, \f, \r and \uXXXX are escapes. A backslash before any other character stands for that character.
//
// If a key comes twice, the later line wins.
func ParseProperties(text string) (map[string]string, error) {
	return parseProperties(text, func(_, value string) string { return value })
}

// ParseSettings is [ParseProperties] for a configuration. It drops blanks at the end of a value, which editors do not
// show, unless they are escaped or the value is a secret.
func ParseSettings(text string) (map[string]string, error) {
	return parseProperties(text, func(key, value string) string {
		trimmed := strings.TrimRight(value, blanks)
		if isContinued(trimmed) && trimmed != value { // the backslash escapes the first blank
			trimmed = value[:len(trimmed)+1]
		}

		isReferenceOrSwitch := shownReference.FindString(trimmed) == trimmed || trimmed == "true" || trimmed == "false"
		if hasSecretName(key, nil) && !isReferenceOrSwitch {
			return value
		}
		return trimmed
	})
}

// parseProperties passes each value through trim before it resolves its escapes.
func parseProperties(text string, trim func(key, value string) string) (map[string]string, error) {
	decoded := textfile.Decode([]byte(text))
	if err := textfile.CheckUTF8(decoded); err != nil {
		return nil, err
	}

	properties := map[string]string{}
	lines := strings.Split(string(decoded), "\n")
	for n := 0; n < len(lines); n++ {
		firstLine := n + 1
		line := trimBlanks(lines[n])
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}

		for isContinued(line) && n+1 < len(lines) {
			n++
			line = line[:len(line)-1] + trimBlanks(lines[n])
		}
		if isContinued(line) { // the last line of the file
			line = line[:len(line)-1]
		}

		key, value := splitLine(line)
		key, keyErr := unescape(key)
		value, valueErr := unescape(trim(key, value))
		if err := errors.Join(keyErr, valueErr); err != nil {
			return nil, fmt.Errorf("line %d: %w", firstLine, err)
		}
		properties[key] = value
	}
	return properties, nil
}

const blanks = " \t\f"

// trimBlanks removes the blanks at the beginning.
func trimBlanks(s string) string { return strings.TrimLeft(s, blanks) }

// isContinued reports whether a line ends with an odd number of backslashes. In an even number each second one is
// escaped.
func isContinued(line string) bool {
	backslashes := len(line) - len(strings.TrimRight(line, `\`))
	return backslashes%2 == 1
}

// splitLine returns key and value, which may hold escapes.
func splitLine(line string) (key, value string) {
	end := 0
	for end < len(line) && !strings.ContainsRune("=: \t\f", rune(line[end])) {
		if line[end] == '\\' {
			end++ // the next character belongs to the key, whatever it is
		}
		end++
	}
	end = min(end, len(line))

	value = trimBlanks(line[end:])
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = trimBlanks(value[1:])
	}
	return line[:end], value
}

var errUnicodeEscape = errors.New(`\u must be followed by four hexadecimal digits`)

func unescape(s string) (string, error) {
	if !strings.Contains(s, `\`) {
		return s, nil
	}

	var b strings.Builder
	var units []uint16 // of \uXXXX escapes in a row, since two of them may be halves of one character
	writeUnits := func() {
		b.WriteString(string(utf16.Decode(units)))
		units = units[:0]
	}

	for i := 0; i < len(s); i++ {
		isEscape := s[i] == '\\' && i+1 < len(s)
		if !isEscape {
			writeUnits()
			b.WriteByte(s[i])
			continue
		}

		i++
		if s[i] == 'u' {
			if i+5 > len(s) {
				return "", errUnicodeEscape
			}
			unit, err := strconv.ParseUint(s[i+1:i+5], 16, 16)
			if err != nil {
				return "", errUnicodeEscape
			}
			units = append(units, uint16(unit))
			i += 4
			continue
		}

		writeUnits()
		switch s[i] {
		case 't':
			b.WriteByte('\t')
		case 'n':
			b.WriteByte('\n')
		case 'f':
			b.WriteByte('\f')
		case 'r':
			b.WriteByte('\r')
		default:
			b.WriteByte(s[i])
		}
	}
	writeUnits()
	return b.String(), nil
}
