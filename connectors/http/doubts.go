package http

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// doubts has what a stream needs to notice that polls succeed, but may not reach all records.
type doubts struct {
	largestPage int  // in records
	hasSeenNext bool // a response had the member at paging.next

	warning string // about the last page; may be empty
}

// noteDoubts sets the warning for a page.
func (s *stream) noteDoubts(p page) {
	d := &s.doubts
	d.largestPage, d.warning = max(d.largestPage, len(p.records)), ""
	d.hasSeenNext = d.hasSeenNext || s.Paging.Next.in(p.document).Exists()

	if s.Paging.Next.isSet() && !d.hasSeenNext {
		if other := findNext(p.document, 3); other != "" {
			d.warning = fmt.Sprintf("only the first page is read, since no response has %s. Check paging.next: there is a value at %.100q",
				s.Paging.Next.text, other)
		}
	}

	// The API's limit is not known, so a response counts as full if none was larger.
	mayBeFull := s.Paging.Type == "" && s.isFiltered && len(p.records) > 1 && len(p.records) == d.largestPage
	if mayBeFull && !slices.ContainsFunc(p.records, func(r record) bool { return r.cursor.compare(s.poll.since) != 0 }) {
		d.warning = fmt.Sprintf("the cursor does not move, since all %d records of the response have its value at %s. "+
			"If the API returns no more at once, later records are never read: set paging, or ask for larger responses",
			len(p.records), s.Cursor.Field.text)
	}
}

// findNext returns the pointer of a string or a number in nested objects that has "next" in its name, or "".
func findNext(object gjson.Result, depth int) (found string) {
	if depth == 0 || !object.IsObject() {
		return ""
	}

	object.ForEach(func(name, value gjson.Result) bool {
		hasValue := value.Str != "" || value.Type == gjson.Number
		if below := findNext(value, depth-1); below != "" || hasValue && strings.Contains(strings.ToLower(name.Str), "next") {
			found = "/" + name.Str + below
		}
		return found == ""
	})
	return found
}
