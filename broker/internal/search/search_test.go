package search

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/keyindex"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/messages"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// machine has a finder on a disk in memory, and the topics orders and other. Both have three partitions, and index all records.
type machine struct {
	*Finder
	Backend
	t *testing.T
}

func newMachine(t *testing.T) *machine {
	log := slog.New(slog.DiscardHandler)
	directory := datadir.Options{Disk: disk.NewMem(), IndexFS: vfs.NewMem(), SegmentBytes: 64 << 20, ReserveBytes: -1}
	st, err := store.Open("/data", store.Options{Directory: directory}, log, nil)
	must(t, err)

	b := Backend{Store: st, Topics: topic.New(st, topic.NewDefaults(nil), log, nil)}
	b.Index = keyindex.New(st, b.Topics, log, nil)
	b.Traces = trace.New(trace.Backend{Store: st, Topics: b.Topics, Index: b.Index, ShareGroups: new(sharegroup.Coordinator)},
		1<<20, log, nil)
	b.Parked = parked.New(st, b.Topics, parked.Config{
		MaxMessages:    100,
		MaxBytes:       1 << 20,
		MaxDelay:       48 * time.Hour,
		MaxAppendBytes: 1 << 20,
		CheckInterval:  time.Hour,
	}, log, nil)
	must(t, st.Start(t.Context()))
	t.Cleanup(func() { must(t, st.Close(context.Background())) })

	b.Topics.Start()
	for _, name := range []string{"orders", "other"} {
		spec := topic.Spec{Name: name, Partitions: 3, Settings: map[string]string{topic.RocketMQIndexKeys: "true"}}
		must(t, b.Topics.Create(t.Context(), []topic.Spec{spec}, topic.Apply)[0].Err)
	}
	return &machine{New(b), b, t}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectKind(t *testing.T, err error, want messages.ErrorKind) {
	t.Helper()
	if e, ok := errors.AsType[*messages.Error](err); !ok || e.Kind != want {
		t.Errorf("the error is %v, want one of the kind %d", err, want)
	}
}

// newRecord returns a record whose body is its id.
func newRecord(id, keys string) batch.Record {
	return batch.Record{
		Value:   []byte(id),
		Headers: []batch.Header{{Key: "UNIQ_KEY", Value: []byte(id)}, {Key: "KEYS", Value: []byte(keys)}},
	}
}

func (m *machine) append(partition int32, b batch.Batch) {
	m.t.Helper()
	q, _ := m.Topics.Get("orders").Queue(partition)
	pending := m.Store.Append(store.Durable, store.Entry{Kind: commitlog.KindData, Queue: q, Batch: b})
	must(m.t, pending.Wait())
	must(m.t, pending.Results()[0].Err)
}

func (m *machine) park(topicName, id string, deliverAt int64) string {
	m.t.Helper()
	request := parked.Request{Batch: batch.Encode(nil, time.Now().UnixMilli(), newRecord(id, "shared")), DeliverAt: deliverAt}
	handles, err := m.Backend.Parked.Park(m.Topics.Get(topicName), request)
	must(m.t, err)
	return handles[0].String()
}

// find returns the messages of all pages of a search in orders.
func (m *machine) find(q messages.Query) (found []messages.Message) {
	m.t.Helper()
	for isFirst := true; isFirst || q.Cursor != ""; isFirst = false {
		page, err := m.Find(m.t.Context(), "orders", q)
		must(m.t, err)
		if len(page.Items) > q.Limit {
			m.t.Fatalf("a page has %d messages", len(page.Items))
		}
		found, q.Cursor = append(found, page.Items...), page.Next
	}
	return found
}

// expect checks the bodies that a search finds, with pages of several sizes.
func (m *machine) expect(q messages.Query, want ...string) {
	m.t.Helper()
	for _, q.Limit = range []int{1, 7, 200} {
		var got []string
		for _, message := range m.find(q) {
			got = append(got, message.Body)
		}
		if !slices.Equal(got, want) {
			m.t.Fatalf("%+v finds %q, want %q", q, got, want)
		}
	}
}

func TestPartitionsAreMergedByTime(t *testing.T) {
	m := newMachine(t)
	start := time.Now().Add(-time.Hour).UnixMilli()
	var all, even []string
	for i := range 120 {
		id, keys := fmt.Sprint(i), []string{"even any", "any"}[i%2]
		m.append(int32(i*i%7%3), batch.Encode(nil, start+int64(i), newRecord(id, keys)))
		if all = append(all, id); i%2 == 0 {
			even = slices.Insert(even, 0, id)
		}
	}
	from, to := time.UnixMilli(start+10), time.UnixMilli(start+14)

	m.expect(messages.Query{}, all...)
	m.expect(messages.Query{From: from, To: to}, all[10:15]...)
	m.expect(messages.Query{From: from, To: to, Partition: new(int32(0))}, "14")
	m.expect(messages.Query{From: time.Now()})
	m.expect(messages.Query{Key: "even"}, even...)
	m.expect(messages.Query{Key: "even", From: from, To: to}, "14", "12", "10")
	m.expect(messages.Query{ID: "77"}, "77")
	m.expect(messages.Query{ID: "even"})
}

func TestRecordsOfOpenAndAbortedTransactionsAreHidden(t *testing.T) {
	m := newMachine(t)
	now := time.Now().UnixMilli()
	for producer, body := range []string{"committed", "aborted", "open"} {
		builder := batch.Builder{Codec: batch.Gzip, Transactional: true}
		builder.Producer(int64(producer), 0, 0).Add(batch.Record{Time: now, Key: []byte("k"), Value: []byte(body)})
		b, err := builder.Build()
		must(t, err)
		m.append(0, b)
		if body != "open" {
			m.append(0, batch.NewMarker(int64(producer), 0, body == "committed", 0, now))
		}
	}
	m.append(0, batch.Encode(nil, now, newRecord("behind", "k")))

	m.expect(messages.Query{}, "committed", "behind")
	m.expect(messages.Query{Key: "k"}, "behind", "committed")
	m.expect(messages.Query{ID: m.find(messages.Query{Limit: 1})[0].ID}, "committed") // the id is made of its place
	for _, location := range []string{"0:1", "0:2", "0:4", "0:99", "3:0"} {
		_, err := m.Show(t.Context(), "orders", location, nil)
		expectKind(t, err, messages.NotFound)
	}
}

func TestParkedMessageIsFoundAndDecided(t *testing.T) {
	m := newMachine(t)
	ctx := t.Context()
	open := m.park("orders", "open", 0)
	delayed := m.park("orders", "delayed", time.Now().Add(time.Hour).UnixMilli())
	m.park("other", "foreign", 0)

	found := m.find(messages.Query{Key: "shared", Limit: 1})
	if len(found) != 2 || found[0].State != messages.Delayed || found[0].Location != delayed || found[1].NextCheck.IsZero() {
		t.Fatalf("the search finds %+v", found)
	}
	isVisible := func(topic string) bool { return topic != "other" }
	page, err := m.Finder.Parked(ctx, messages.Query{State: messages.Undecided, Limit: 9}, isVisible)
	if err != nil || len(page.Items) != 1 || page.Items[0].Location != open {
		t.Fatalf("these are undecided: %+v, %v", page, err)
	}

	expectKind(t, m.Decide(ctx, "other", open, messages.Commit, "ann"), messages.NotFound)
	expectKind(t, m.Decide(ctx, "orders", delayed, messages.Commit, "ann"), messages.Conflict)
	must(t, m.Decide(ctx, "orders", open, messages.Commit, "ann"))
	must(t, m.Decide(ctx, "orders", delayed, messages.Recall, "ann"))

	if found = m.find(messages.Query{Key: "shared", Limit: 9}); len(found) != 1 || found[0].Location != "0:0" {
		t.Errorf("afterwards the search finds %+v", found)
	}
}

func TestLargeAndBinaryMessagesAreCutToText(t *testing.T) {
	m := newMachine(t)
	long := newRecord("long", strings.Repeat("k ", 100))
	long.Value = []byte(strings.Repeat("€", 1000))
	binary := batch.Record{Key: []byte{0xff}, Value: []byte{0xff, 0}, Headers: []batch.Header{{Key: "p", Value: []byte{0xff}}}}
	m.append(0, batch.Encode(nil, 1<<60, long, binary))

	found := m.find(messages.Query{Limit: 9})
	details, err := m.Show(t.Context(), "orders", "0:0", nil)
	must(t, err)

	short := found[0]
	if !short.IsCut || len(short.Body) > brief.bodyBytes || !utf8.ValidString(short.Body) || len(short.Keys) > 16 {
		t.Errorf("the page has %+v", short)
	}
	if details.IsCut || details.Body != string(long.Value) || len(details.Keys) != 100 || details.StoreTime.Year() != 9999 {
		t.Errorf("the whole message is %+v", details)
	}
	if b := found[1]; !b.IsBase64 || b.Body != "/wA=" || b.Group != "/w==" {
		t.Errorf("the binary message is %+v", b)
	}
}

func TestBadSearchesAreRefused(t *testing.T) {
	m := newMachine(t)

	for _, q := range []messages.Query{
		{ID: "a", Key: "b"}, {Partition: new(int32(3))}, {Cursor: "!"}, {Cursor: "AAAAAAAA"}, {Cursor: "fw"},
	} {
		_, err := m.Find(t.Context(), "orders", q)
		expectKind(t, err, messages.Invalid)
	}
	_, err := m.Show(t.Context(), "orders", "0:-1", nil)
	expectKind(t, err, messages.Invalid)
	_, err = m.Find(t.Context(), "missing", messages.Query{})
	expectKind(t, err, messages.NotFound)

	m.Close()
	_, err = m.Find(t.Context(), "orders", messages.Query{})
	expectKind(t, err, messages.Unavailable)
}
