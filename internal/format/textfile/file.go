package textfile

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// ReadFile returns the content of a file, as [Decode] does.
func ReadFile(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	return Decode(content), err
}

// ReadSecret returns the password or token in a file, without the line ends after it. verbatim is the same without
// [Decode], so it may have a byte order mark.
func ReadSecret(path string) (secret, verbatim string, err error) {
	content, err := os.ReadFile(path)
	return strings.TrimRight(string(Decode(content)), "\r\n"), strings.TrimRight(string(content), "\r\n"), err
}

// Decode returns the content of a file in UTF-8, without a byte order mark, and with LF at the ends of lines. It leaves
// bytes that are not valid UTF-8 as they are. Content with a NUL character is no text, and is returned unchanged.
func Decode(content []byte) []byte {
	text := UTF8.Detect(content).ToUTF8(content)
	if bytes.IndexByte(text, 0) >= 0 {
		return content
	}

	if bytes.IndexByte(text, '\r') >= 0 {
		text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return text
}

// CheckUTF8 returns an error that says where a decoded text is not in UTF-8. Decoders of JSON would replace such bytes
// without a word.
func CheckUTF8(text []byte) error {
	line, column := 1, 1
	for len(text) > 0 {
		char, size := utf8.DecodeRune(text)
		if char == utf8.RuneError && size == 1 {
			return fmt.Errorf("it is not in UTF-8 at line %d, column %d, but perhaps in Windows-1252: save it as UTF-8",
				line, column)
		}

		if column++; char == '\n' {
			line, column = line+1, 1
		}
		text = text[size:]
	}
	return nil
}

// WarnOfQuotes returns a warning for each value of a properties file that is in quotes. Unlike in shells and in YAML, they
// are part of the value there.
func WarnOfQuotes(properties map[string]string) (warnings []string) {
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		if quoted.MatchString(properties[key]) {
			warnings = append(warnings, "the quotes around the value of "+key+" are part of it: remove them, unless that is meant")
		}
	}
	return warnings
}

var quoted = regexp.MustCompile(`^(?:"[^"]*"|'[^']*'|“.*”)$`)
