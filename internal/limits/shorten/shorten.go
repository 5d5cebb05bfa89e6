// Package shorten cuts texts that are too long, and never within a character. A mark that is added comes on top of maxBytes.
package shorten

import (
	"fmt"
	"strings"
)

// Cut returns the beginning of a text, without a mark. It does not keep the rest in memory.
func Cut(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	return strings.Clone(strings.ToValidUTF8(text[:maxBytes], ""))
}

// End leaves out the end of a text.
func End(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	return Cut(text, maxBytes) + "…"
}

// EndWithCount leaves out the end of a text, and says how long that was.
func EndWithCount(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	kept := Cut(text, maxBytes)
	return fmt.Sprintf("%s… (%d bytes left out)", kept, len(text)-len(kept))
}

// Middle puts a mark in the place of the middle of a text. It is for errors, whose end says what is wrong.
func Middle(text string, maxBytes int, mark string) string {
	if len(text) <= maxBytes {
		return text
	}
	return Cut(text, maxBytes/2) + mark + strings.ToValidUTF8(text[len(text)-maxBytes/2:], "")
}
