package http

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/cespare/xxhash/v2"
	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connect-api/jsonvalue"
)

// maxTies bounds how many records with the highest cursor are remembered. Further ones may be sent again.
const maxTies = 100_000

// stream is a stream of the manifest with its state.
type stream struct {
	*streamSpec
	route     *connectapi.Route
	partition connectapi.Partition

	cursor  cursor // all records below it were sent
	poll    *poll  // nil between polls
	dueAt   time.Time
	backoff backoff.Backoff

	// A filter by the cursor should include it, so the records that have it come with every poll.
	ties map[uint64]cursor // the hashes of such records that were sent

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
		ties:       map[uint64]cursor{},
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
	if err != nil {
		return err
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

	s.addRecords(b, p.records)
	s.poll.page, s.dueAt = next, time.Now()
	s.poll.pages++

	hasPassedCursor := s.Cursor.Order == descending && len(p.records) > 0 && s.poll.last.compare(s.poll.since) < 0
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
	if status, hasFailed := errors.AsType[*httpclient.StatusError](p.response.Err()); hasFailed && status.IsTransient() {
		return p, connectapi.Retry(status, status.RetryAfter)
	} else if hasFailed {
		return p, fmt.Errorf("%w: check the stream's url and body; redirects are not followed", status)
	}

	p.url = r.url
	if p.response.StatusCode == http.StatusNoContent {
		return p, nil
	}
	text := strings.TrimPrefix(string(p.response.Body), "\uFEFF")
	if !utf8.ValidString(text) || !isJSON(text) {
		return p, fmt.Errorf("the response is not JSON in UTF-8; its Content-Type is %.100q", p.response.Header.Get("Content-Type"))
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

func (s *stream) addRecords(b *connectapi.Batch, records []record) {
	if len(records) == 0 {
		return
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

		if !s.Cursor.Field.isSet() || s.isNew(r, highest) {
			s.addRecord(b, r, now)
		}
	}
	s.poll.last, s.poll.highest = last.clone(), highest.clone()
}

// isNew reports whether a record was not sent by an earlier poll.
func (s *stream) isNew(r record, highest cursor) bool {
	order := r.cursor.compare(s.poll.since)
	if order != 0 && r.cursor.compare(highest) != 0 {
		return order > 0
	}

	hash := xxhash.Sum64String(r.json)
	_, wasSent := s.ties[hash]
	if len(s.ties) < maxTies {
		s.ties[hash] = r.cursor.clone()
	}
	return order > 0 || order == 0 && !wasSent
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
		maps.DeleteFunc(s.ties, func(_ uint64, c cursor) bool { return c.compare(to) < 0 && c.compare(s.poll.since) != 0 })
	}
}

func (s *stream) endPoll(b *connectapi.Batch) {
	s.advance(b, s.poll.highest)

	// Without paging, a response may be only the first part of what is new.
	if mayHaveMore := s.Paging.Type == "" && s.cursor.compare(s.poll.since) > 0; !mayHaveMore {
		s.dueAt = time.Now().Add(s.Interval)
	}
	if !s.Cursor.Field.isSet() { // a transaction of the worker ends at a position
		b.Position(s.partition, connectapi.NewOffset("polled_at", time.Now().UnixMilli()))
	}
	s.poll = nil
}
