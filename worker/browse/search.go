package browse

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
)

const (
	defaultLimit = 50
	maxLimit     = 200

	// A step should take stepTime. One that takes maxStepTime is given up, and the next one reads less.
	stepTime    = 500 * time.Millisecond
	maxStepTime = 10 * time.Second
	firstWindow = 2000 // offsets of all partitions together
	maxWindow   = 1 << 22

	maxDecodedBytes = 4 << 20 // of a key or a value; a larger one is only shown in base64, and cut
	maxListedBytes  = 8 << 10 // of each, and of all headers, in a list of records
	maxHeaders      = 100
)

// cursor is the state of a search between its steps. It comes from the caller, who may have changed it.
type cursor struct {
	Left       []api.PartitionRange `json:"left"`
	IsBackward bool                 `json:"backward"`
	Window     int64                `json:"window"` // how many offsets of each partition the next step reads
}

func parseCursor(text string) (c cursor, err error) {
	encoded, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || json.Unmarshal(encoded, &c) != nil || len(c.Left) > maxPartitions || c.Window < 1 {
		return c, errs.Errorf(errs.Invalid, `"cursor" must be that of an earlier response`)
	}
	return c, nil
}

func (c cursor) String() string {
	if length(c.Left) == 0 {
		return ""
	}
	encoded, _ := json.Marshal(c) // it has only numbers
	return base64.RawURLEncoding.EncodeToString(encoded)
}

// Search does one step of a search in the committed records of a topic.
func (b *Browser) Search(ctx context.Context, topic string, search api.Search) (api.SearchResult, error) {
	if search.Limit = cmp.Or(search.Limit, defaultLimit); search.Limit < 1 || search.Limit > maxLimit {
		return api.SearchResult{}, errs.Errorf(errs.Invalid, `"limit" must be from 1 to %d`, maxLimit)
	}
	if err := b.RefuseInternal(topic); err != nil {
		return api.SearchResult{}, err
	}

	if err := b.searches.Acquire(ctx, 1); err != nil {
		return api.SearchResult{}, fmt.Errorf("waiting for other searches: %w", err)
	}
	defer b.searches.Release(1)

	return withAdmin(ctx, b, func(admin *kadm.Client) (result api.SearchResult, err error) {
		c, err := findCursor(ctx, admin, topic, search)
		if err != nil {
			return result, err
		}

		before, began := length(c.Left), time.Now()
		s := newStep(c, search, b.cfg.NewReader(ctx))
		switch err := s.read(ctx, b.cfg.Clients, topic); {
		case errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil && c.Window > 1:
			result.Records = []api.Record{}
		case err != nil:
			return result, explain(err, "topic "+topic, "")
		default:
			result.Records, c.Left = s.records(), s.left(c.Left)
		}

		if len(result.Records) < search.Limit {
			growth := min(float64(stepTime)/float64(time.Since(began)), 4)
			c.Window = min(max(int64(float64(c.Window)*growth), 1), maxWindow)
		}
		result.Left, result.Cursor = length(c.Left), c.String()
		result.Scanned = before - result.Left
		return result, nil
	})
}

// findCursor returns where a search begins or goes on. It leaves out the offsets that the topic does not have now.
func findCursor(ctx context.Context, admin *kadm.Client, topic string, search api.Search) (c cursor, err error) {
	ranges, err := listRanges(ctx, admin, topic)
	if err != nil {
		return c, explain(err, "topic "+topic, "")
	}
	if search.Cursor == "" {
		c, err = firstCursor(ctx, admin, topic, ranges[topic], search)
	} else {
		c, err = parseCursor(search.Cursor)
	}

	wanted := map[int32]api.PartitionRange{}
	for _, r := range c.Left {
		wanted[r.Partition] = r
	}
	c.Left, c.Window = nil, min(c.Window, maxWindow)
	for _, r := range ranges[topic] {
		r.Start, r.End = max(r.Start, wanted[r.Partition].Start), min(r.End, wanted[r.Partition].End)
		if r.Start < r.End {
			c.Left = append(c.Left, r)
		}
	}
	return c, err
}

func firstCursor(
	ctx context.Context, admin *kadm.Client, topic string, whole []api.PartitionRange, search api.Search,
) (c cursor, err error) {
	c.Left = slices.DeleteFunc(slices.Clone(whole), func(r api.PartitionRange) bool {
		return search.Partition != nil && r.Partition != *search.Partition
	})
	if len(c.Left) == 0 || len(c.Left) > maxPartitions {
		return c, errs.Errorf(errs.Invalid, `topic %s has %d partitions: name one of them in "partition"`, topic, len(whole))
	}

	c.Window = int64(search.Limit)
	if search.Text != "" {
		c.Window = max(c.Window, firstWindow/int64(len(c.Left)))
	}
	if c.IsBackward = search.From == "" || search.From == api.Latest; c.IsBackward {
		return c, nil
	}

	var offsets kadm.Offsets
	offset, notNumber := strconv.ParseInt(search.From, 10, 64)
	if notNumber != nil {
		offsets, err = offsetsAt(ctx, admin, search.From, []string{topic})
	}
	for i, r := range c.Left {
		c.Left[i].Start = offset
		if found, isFound := offsets.Lookup(topic, r.Partition); isFound {
			c.Left[i].Start = found.At
		}
	}
	return c, err
}

// step reads a window of each partition, and keeps the records that come first in the direction of the search.
type step struct {
	isBackward bool
	limit      int
	text       []byte // in lower case
	reader     *convert.Reader

	// windows shrink when a record has to make room for another, so that a later step finds it again.
	windows map[int32]*api.PartitionRange
	found   map[int32][]api.Record // by partition, in the order of their offsets; no list is empty
	count   int
}

func newStep(c cursor, search api.Search, reader *convert.Reader) *step {
	reader.MaxSize = maxDecodedBytes

	s := &step{
		isBackward: c.IsBackward,
		limit:      search.Limit,
		text:       bytes.ToLower([]byte(search.Text)),
		reader:     reader,
		windows:    map[int32]*api.PartitionRange{},
		found:      map[int32][]api.Record{},
	}

	for _, r := range c.Left {
		if c.IsBackward {
			r.Start = max(r.Start, r.End-c.Window)
		} else {
			r.End = min(r.End, r.Start+c.Window)
		}
		s.windows[r.Partition] = &r
	}
	return s
}

func (s *step) read(ctx context.Context, clients *kafka.Clients, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, maxStepTime)
	defer cancel()

	var parts []kafka.TopicPart
	for _, w := range s.windows {
		parts = append(parts, kafka.TopicPart{Topic: topic, Partition: w.Partition, Start: w.Start, End: w.End})
	}
	return clients.ReadParts(ctx, topic, parts, func(r *kgo.Record) error {
		if r.Offset >= s.windows[r.Partition].End {
			return nil
		}
		if record, matches := s.decode(ctx, r); matches {
			s.keep(record)
		}
		return ctx.Err()
	})
}

// decode returns a record as it is shown, if it has the text.
func (s *step) decode(ctx context.Context, r *kgo.Record) (record api.Record, matches bool) {
	hasText := func(text []byte) bool { return len(s.text) == 0 || bytes.Contains(bytes.ToLower(text), s.text) }
	key, value := s.reader.JSON(ctx, r, convert.Key, r.Key), s.reader.JSON(ctx, r, convert.Value, r.Value)
	isInHeader := func(h kgo.RecordHeader) bool { return hasText(h.Value) }
	if !hasText(key) && !hasText(value) && !slices.ContainsFunc(r.Headers, isInHeader) {
		return record, false
	}

	room := maxListedBytes
	if s.limit == 1 {
		room = maxDecodedBytes
	}
	cut := func(text []byte) string { return shorten.Cut(string(text[:min(len(text), room+1)]), room) }
	record = api.Record{
		Partition: r.Partition,
		Offset:    r.Offset,
		Time:      time.UnixMilli(min(max(r.Timestamp.UnixMilli(), 0), lastTime.UnixMilli())).UTC(),
		Key:       cut(key),
		Value:     cut(value),
		Headers:   []api.RecordHeader{},
		Bytes:     len(r.Key) + len(r.Value),
		IsCut:     len(key) > room || len(value) > room,
	}

	for i, h := range r.Headers {
		if room -= len(h.Key) + len(h.Value); room < 0 || i == maxHeaders {
			record.IsCut = true
			break
		}
		header := api.RecordHeader{Name: h.Key, Value: slices.Clone(s.reader.JSON(ctx, r, convert.Header, h.Value))}
		record.Headers = append(record.Headers, header)
	}
	return record, true
}

// lastTime is the last one that JSON can hold.
var lastTime = time.Date(9999, time.December, 31, 0, 0, 0, 0, time.UTC)

// compare orders records in the direction of the search.
func (s *step) compare(a, b api.Record) int {
	order := cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Offset, b.Offset), cmp.Compare(a.Partition, b.Partition))
	if s.isBackward {
		return -order
	}
	return order
}

// keep adds a record. If there are too many then, it drops the one that comes last of those at the far ends of the windows.
func (s *step) keep(record api.Record) {
	s.found[record.Partition] = append(s.found[record.Partition], record)
	if s.count++; s.count <= s.limit {
		return
	}

	var last *api.Record
	for _, records := range s.found {
		farthest := &records[len(records)-1]
		if s.isBackward {
			farthest = &records[0]
		}
		if last == nil || s.compare(*farthest, *last) > 0 {
			last = farthest
		}
	}

	p, records := last.Partition, s.found[last.Partition]
	if s.isBackward {
		s.windows[p].Start, s.found[p] = last.Offset+1, records[1:]
	} else {
		s.windows[p].End, s.found[p] = last.Offset, records[:len(records)-1]
	}
	*last = api.Record{} // frees its texts
	if s.count--; len(s.found[p]) == 0 {
		delete(s.found, p)
	}
}

func (s *step) records() []api.Record {
	all := []api.Record{}
	for _, records := range s.found {
		all = append(all, records...)
	}
	slices.SortFunc(all, s.compare)
	return all
}

// left returns the ranges without the windows.
func (s *step) left(ranges []api.PartitionRange) []api.PartitionRange {
	for i, r := range ranges {
		if s.isBackward {
			ranges[i].End = s.windows[r.Partition].Start
		} else {
			ranges[i].Start = s.windows[r.Partition].End
		}
	}
	return ranges
}
