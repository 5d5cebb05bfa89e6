package http

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// stream is a stream of the manifest with its state.
type stream struct {
	*streamSpec
	route     *connectapi.Route
	partition connectapi.Partition

	cursor  cursor // all records below it were sent
	poll    *poll  // nil between polls
	dueAt   time.Time
	backoff backoff.Backoff

	sent   sentSet // a filter should include the cursor, so some records come with every poll
	doubts doubts

	records    []record // reused
	key, value []byte   // reused
}

// record is a record of a page.
type record struct {
	json, key string
	cursor    cursor
}

func newStream(spec *streamSpec, host connectapi.SourceContext, b backoff.Backoff) *stream {
	s := &stream{
		streamSpec: spec,
		route:      connectapi.NewRoute(spec.Topic, connectapi.OptionalStringSchema, nil),
		partition:  connectapi.NewPartition("stream", spec.Name),
		backoff:    b,
		sent:       sentSet{polls: map[uint64]int{}},
	}
	if fields, _ := host.Committed()[s.partition].Fields(); fields["cursor"] != nil && spec.Cursor.Field.isSet() {
		s.cursor = newCursor(fmt.Sprint(fields["cursor"])) // a user may have set a number
	}
	return s
}

// readPage adds the records of the next page to a batch, all or none.
func (s *stream) readPage(ctx context.Context, c *client, b *connectapi.Batch) error {
	if s.poll == nil {
		s.poll = s.newPoll()
	}
	defer func() { clear(s.records) }() // they refer to the response

	p, err := s.fetch(ctx, c)
	if errors.Is(err, errNoSuchPage) {
		s.endPoll(b)
		return nil
	} else if err != nil {
		return fmt.Errorf("page %d: %w", s.poll.pages+1, err)
	}
	next, err := s.nextPage(p)
	if err == nil && next != "" {
		err = s.checkProgress(p, next)
	}
	if err == nil {
		err = s.checkOrder(p.records)
	}
	if err != nil {
		return err
	}

	s.noteDoubts(p)
	endsWithOld := s.addRecords(b, p.records)
	s.poll.page, s.dueAt = next, time.Now()
	s.poll.pages++

	isBelowCursor := len(p.records) > 0 && s.poll.last.compare(s.poll.since) < 0
	hasPassedCursor := s.Cursor.Order == descending && isBelowCursor && (endsWithOld || !s.isFiltered)
	switch {
	case next == "" || hasPassedCursor:
		s.endPoll(b)
	case s.poll.pages < s.Paging.MaxPages:
	case s.cursor.compare(s.poll.since) > 0: // the next poll goes on from there
		s.poll = nil
	default:
		return fmt.Errorf("%w after %d pages. If there are more, raise paging.max_pages", errEndlessPaging, s.poll.pages)
	}
	return nil
}

func (s *stream) fetch(ctx context.Context, c *client) (p page, err error) {
	r, err := s.request()
	if err != nil {
		return p, err
	}
	if p.response, err = c.do(ctx, r); err != nil {
		return p, err
	}
	switch status, hasFailed := errors.AsType[*httpclient.StatusError](p.response.Err()); {
	case !hasFailed:
	case status.IsTransient():
		return p, connectapi.Retry(status, status.RetryAfter)
	case s.isPastLastPage(p.response):
		return p, errNoSuchPage
	default:
		return p, fmt.Errorf("%w: %.300q. Check the stream's url, body and paging; redirects are not followed", status, p.response.Body)
	}

	p.url = r.url
	if p.response.StatusCode == http.StatusNoContent {
		return p, nil
	}
	text := strings.TrimPrefix(string(p.response.Body), "\uFEFF")
	if !utf8.ValidString(text) || !isJSON(text) {
		return p, fmt.Errorf("%w; its Content-Type is %.100q", whyNotJSON(text), p.response.Header.Get("Content-Type"))
	}
	if err := jsonvalue.CheckValues(p.response.Body); err != nil {
		return p, fmt.Errorf("%w: ask for smaller pages", err)
	}

	p.document = gjson.Parse(text)
	err = s.split(p.document)
	p.records = s.records
	return p, err
}

// isJSON reports whether a text is valid JSON. Package gjson is faster, but its stack grows with the depth of the text.
func isJSON(text string) bool {
	const harmlessDepth = 50_000
	if strings.Count(text, "[")+strings.Count(text, "{") < harmlessDepth {
		return gjson.Valid(text)
	}
	return json.Valid([]byte(text))
}

// whyNotJSON returns the error for a response that can't be parsed.
func whyNotJSON(text string) error {
	if !utf8.ValidString(text) {
		return errors.New("the response is not in UTF-8")
	}
	if first, _, hasMore := strings.Cut(text, "\n"); hasMore && strings.HasPrefix(first, "{") && isJSON(first) {
		return errors.New("the response is not JSON but JSON Lines, which is not supported")
	}
	return fmt.Errorf("the response is not JSON that can be read: %w", json.Unmarshal([]byte(text), new(json.RawMessage)))
}

// split finds the records of a response: the elements of an array, or one object.
func (s *stream) split(document gjson.Result) (err error) {
	s.records = s.records[:0]
	add := func(_, value gjson.Result) bool {
		r := record{json: value.Raw}
		if s.Key.isSet() {
			if r.key = s.Key.textIn(value); r.key == "" {
				err = fmt.Errorf("record %d of a page has no value at %s (key)", len(s.records)+1, s.Key.text)
			}
		}
		if s.Cursor.Field.isSet() {
			if r.cursor = newCursor(s.Cursor.Field.textIn(value)); !r.cursor.isSet() {
				err = fmt.Errorf("record %d of a page has no value at %s (cursor.field)", len(s.records)+1, s.Cursor.Field.text)
			}
		}
		s.records = append(s.records, r)
		return err == nil
	}

	switch found := s.Records.in(document); {
	case found.IsArray():
		found.ForEach(add)
	case found.IsObject():
		add(found, found)
	case found.Type != gjson.Null || !found.Exists():
		return fmt.Errorf("the response has neither an array nor an object at %q (records)", s.Records.text)
	}
	return err
}

// checkOrder returns an error if the records are not sorted as the manifest says, since the cursor would pass some (I3).
func (s *stream) checkOrder(records []record) error {
	wrong, last := map[string]int{ascending: -1, descending: +1}[s.Cursor.Order], s.poll.last
	for _, r := range records {
		if wrong != 0 && last.isSet() && r.cursor.compare(last) == wrong {
			return fmt.Errorf("the records are not in %s order of %s: let the API sort them, or correct cursor.order",
				s.Cursor.Order, s.Cursor.Field.text)
		}
		last = r.cursor
	}
	return nil
}

// addRecords adds the new records, and reports whether it has left out the last one.
func (s *stream) addRecords(b *connectapi.Batch, records []record) (endsWithOld bool) {
	if len(records) == 0 {
		return false
	}
	last, highest := records[len(records)-1].cursor, s.poll.highest
	for _, r := range records {
		if r.cursor.compare(highest) > 0 {
			highest = r.cursor
		}
	}

	now := time.Now().UnixMilli()
	for _, r := range records {
		// In ascending order a cursor is complete once a higher one follows. The page's last one may go on in the next (I3).
		isFirstOfLast := r.cursor.compare(last) == 0 && s.poll.last.compare(last) < 0
		if s.Cursor.Order == ascending && isFirstOfLast {
			s.advance(b, s.poll.last)
		}
		s.poll.last = r.cursor

		if endsWithOld = s.Cursor.Field.isSet() && s.isOld(r); !endsWithOld {
			s.addRecord(b, r, now)
		}
	}
	s.poll.last, s.poll.highest = last.clone(), highest.clone()
	return endsWithOld
}

// isOld reports whether an earlier poll has sent a record. A value below the cursor does not prove that: the record may be
// late, or the API may order values differently. So it decides only if neither the API filters nor the last poll is known.
func (s *stream) isOld(r record) bool {
	order := r.cursor.compare(s.poll.since)
	wasSent := s.sent.add(r.json, order > 0 && s.Cursor.Order != descending)
	return order <= 0 && wasSent || order < 0 && !s.isFiltered && !s.sent.isComplete
}

func (s *stream) addRecord(b *connectapi.Batch, r record, millis int64) {
	var key []byte
	if s.Key.isSet() {
		s.key = append(s.key[:0], r.key...)
		key = s.key
	}

	if strings.Contains(r.json, "\n") { // it was indented
		r.json = gjson.Get(r.json, "@ugly").Raw
	}
	s.value = append(s.value[:0], r.json...)
	b.AppendEncoded(s.route, millis, key, s.value, connectapi.Headers{})
}

// advance stores a cursor, if it is higher than the present one.
func (s *stream) advance(b *connectapi.Batch, to cursor) {
	if to.compare(s.cursor) > 0 {
		s.cursor = to.clone()
		b.Position(s.partition, connectapi.NewOffset("cursor", to.text))
	}
}

func (s *stream) endPoll(b *connectapi.Batch) {
	s.advance(b, s.poll.highest)
	s.sent.endPoll()

	// Without paging, a response may be only the first part of what is new.
	if mayHaveMore := s.Paging.Type == "" && s.cursor.compare(s.poll.since) > 0; !mayHaveMore {
		s.dueAt = time.Now().Add(s.Interval)
	}
	if !s.Cursor.Field.isSet() { // a transaction of the worker ends at a position
		b.Position(s.partition, connectapi.NewOffset("polled_at", time.Now().UnixMilli()))
	}
	s.poll = nil
}
