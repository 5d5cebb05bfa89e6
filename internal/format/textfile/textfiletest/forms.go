package textfiletest

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

// Forms returns the contents of files that all stand for a text, by a description. The lines of the text end with LF.
func Forms(text string) map[string]string {
	withCRLF, withCR := strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\r")
	return map[string]string{
		"UTF-8":                  text,
		"UTF-8 with BOM":         "\uFEFF" + text,
		"CRLF":                   withCRLF,
		"CR":                     withCR,
		"UTF-16LE with BOM":      UTF16(binary.LittleEndian, "\uFEFF"+withCRLF),
		"UTF-16BE with BOM":      UTF16(binary.BigEndian, "\uFEFF"+text),
		"UTF-16BE with CR alone": UTF16(binary.BigEndian, "\uFEFF"+withCR),
	}
}

// UTF16 returns a text in UTF-16.
func UTF16(order binary.AppendByteOrder, text string) string {
	var encoded []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return string(encoded)
}

// Files writes the [Forms] of a text into files with a name, each in its own folder, and returns their paths.
func Files(t testing.TB, name, text string) map[string]string {
	t.Helper()
	paths := map[string]string{}
	for form, content := range Forms(text) {
		paths[form] = filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(paths[form], []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}
