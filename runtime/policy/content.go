package policy

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Content returns the attributes that show a record in the log, for [Policy.Handle]. It returns none unless the user has
// asked for them.
func (p *Policy) Content(r *kgo.Record) []any {
	if !p.LogsContent() {
		return nil
	}

	content := []any{"key", Excerpt(r.Key), "value", Excerpt(r.Value)}
	if !r.Timestamp.IsZero() {
		content = append(content, "timestamp", r.Timestamp.UTC().Format(time.RFC3339Nano))
	}
	if len(r.Headers) > 0 {
		headers := make([]string, len(r.Headers))
		for i, header := range r.Headers {
			headers[i] = header.Key + "=" + string(header.Value)
		}
		content = append(content, "headers", Excerpt([]byte(strings.Join(headers, ", "))))
	}
	return content
}

// maxExcerptBytes is how much of a key, a value or the headers of a record is shown.
const maxExcerptBytes = 1000

// Excerpt returns the beginning of a key or a value as text. Bytes that are not UTF-8 are escaped as in Go.
func Excerpt(data []byte) string {
	if data == nil {
		return "null"
	}

	var text strings.Builder
	rest := data
	for len(rest) > 0 && text.Len() < maxExcerptBytes {
		r, size := utf8.DecodeRune(rest)
		if r == utf8.RuneError && size == 1 {
			fmt.Fprintf(&text, `\x%02x`, rest[0])
		} else {
			text.WriteRune(r)
		}
		rest = rest[size:]
	}

	if len(rest) > 0 {
		fmt.Fprintf(&text, " [and %d bytes more]", len(rest))
	}
	return text.String()
}
