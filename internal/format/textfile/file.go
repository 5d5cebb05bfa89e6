package textfile

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// ReadFile returns the content of a file, as [Decode] does. It returns an [fs.PathError] if that is no text in UTF-8.
func ReadFile(path string) ([]byte, error) {
	text, _, err := readFile(path)
	return text, err
}

// ReadSecret returns the password or token in a file, without the line ends after it. verbatim is the same without
// [Decode], so it may have a byte order mark.
func ReadSecret(path string) (secret, verbatim string, err error) {
	text, content, err := readFile(path)
	return strings.TrimRight(string(text), "\r\n"), strings.TrimRight(string(content), "\r\n"), err
}

func readFile(path string) (text, content []byte, err error) {
	if content, err = os.ReadFile(path); err != nil {
		return nil, nil, err
	}

	text = Decode(content)
	if err := CheckUTF8(text); err != nil {
		return nil, nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, content, nil
}

// Decode returns the content of a file in UTF-8, without a byte order mark, and with LF at the ends of lines. It leaves
// bytes that are not valid UTF-8 as they are. Content with a NUL character is no text, and is returned unchanged.
func Decode(content []byte) []byte {
	text := Default.OrMarked(content).ToUTF8(content)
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
// without a word. A NUL character counts too, since UTF-16 without a byte order mark would otherwise pass.
func CheckUTF8(text []byte) error {
	line, column := 1, 1
	for len(text) > 0 {
		char, size := utf8.DecodeRune(text)
		if char == 0 || char == utf8.RuneError && size == 1 {
			return fmt.Errorf("it is not in UTF-8 at line %d, column %d: save it as UTF-8", line, column)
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
