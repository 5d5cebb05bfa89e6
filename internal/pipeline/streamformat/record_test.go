package streamformat_test

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

var update = flag.Bool("update", false, "rewrite golden files")

func definition(t *testing.T) *tablestream.Definition {
	d := &tablestream.Definition{
		Name:        tablestream.Name{Namespace: "shop", Table: "orders"},
		Epoch:       "e1",
		FormerTopic: "p.table.shop.old",
		FormerName:  tablestream.Name{Namespace: "shop", Table: "old"},
		Key:         []int{0},
		Columns: []tablestream.Column{
			{ID: "1", Name: "id", Schema: tablestream.Schema{Schema: connectapi.Int64Schema}},
			{ID: "3", Name: "note", Schema: tablestream.Schema{Schema: connectapi.OptionalStringSchema}, IsBackfilled: true},
		},
	}
	if err := d.Seal(); err != nil {
		t.Fatal(err)
	}
	return d
}

func row(id int64, note string) []byte {
	return connectapi.AppendString(connectapi.AppendNotNull(connectapi.AppendInt(nil, id)), note)
}

func examples(t *testing.T) (records []streamformat.Record) {
	at := streamformat.Position{1, 2, 3}
	data := map[streamformat.Kind][]byte{streamformat.Block: append(row(1, "a"), row(2, "b")...)}
	for _, c := range []streamformat.Change{
		{Op: streamformat.Update, Position: at, Row: row(1, ""), Unavailable: []int{1}},
		{Op: streamformat.Delete, Position: streamformat.Position{1, 1 << 40, 0}, Row: connectapi.AppendInt(nil, 2)},
	} {
		data[streamformat.Changes] = streamformat.AppendChange(data[streamformat.Changes], &c)
	}

	for _, header := range []streamformat.Header{
		{Kind: streamformat.LoadBegin, Position: at, Generation: 7, Targets: []string{"lake"}, ExpectedRows: 2, Reason: "new"},
		{Kind: streamformat.Block, Position: at, Generation: 7, Rows: 2, MayOverlap: true},
		{Kind: streamformat.LoadEnd, Position: at, Generation: 7},
		{Kind: streamformat.Changes, Millis: 1_700_000_000_000},
		{Kind: streamformat.Describe, Position: at, Barrier: 9, IsSettled: true},
		{Kind: streamformat.Truncate, Position: at},
		{Kind: streamformat.Invalid, Position: at, Reason: "gap"},
		{Kind: streamformat.Drop, Position: at, MovedTo: "p.table.shop.new"},
	} {
		records = append(records, streamformat.Record{Header: header, Definition: definition(t), Data: data[header.Kind]})
	}
	return records
}

func TestStoredRecordsAreRead(t *testing.T) {
	const path = "testdata/records-v1.hex"
	want := examples(t)

	text, err := os.ReadFile(path)
	lines := strings.Fields(string(text))
	if err != nil || len(lines) != len(want) {
		t.Fatalf("%s has %d records: %v", path, len(lines), err)
	}

	for i, line := range lines {
		value, _ := hex.DecodeString(line)
		got, err := streamformat.Decode(value, nil)
		if err != nil {
			t.Fatal(err)
		}
		isEqual := reflect.DeepEqual(got.Header, want[i].Header) && got.Definition.RowSchema().Equal(want[i].Definition.RowSchema())
		latest := slices.Concat([]byte("\x00PTS\x03"), value[5:]) // only the version differs
		if !isEqual || !bytes.Equal(got.Data, want[i].Data) || !bytes.Equal(want[i].Append(nil), latest) {
			t.Errorf("record %d is %+v, want %+v", i, got, want[i])
		}
		if header, err := streamformat.DecodeHeader(value); err != nil || !reflect.DeepEqual(*header, want[i].Header) {
			t.Errorf("the header of record %d is %+v, %v", i, header, err)
		}
	}
}

func TestRandomChangesAreReadAsTheyWereWritten(t *testing.T) {
	random, d := rand.New(rand.NewPCG(1, 1)), definition(t)
	for range 300 {
		record := streamformat.Record{Header: streamformat.Header{Kind: streamformat.Changes}, Definition: d}
		var want, got []string
		for range random.IntN(6) {
			c := streamformat.Change{
				Op:          streamformat.Op("cud"[random.IntN(3)]),
				Position:    streamformat.Position{random.Uint64(), random.Uint64() >> random.IntN(64), 0},
				Row:         row(random.Int64(), randomText(random, "aé\x00", 200)),
				Unavailable: []int{1}[:random.IntN(2)],
			}
			record.Data, want = streamformat.AppendChange(record.Data, &c), append(want, fmt.Sprint(c))
		}

		decoded, err := streamformat.Decode(record.Append(nil), d)
		if err != nil || decoded.Definition != d {
			t.Fatalf("the record has the definition %p, want %p: %v", decoded, d, err)
		}
		for c, err := range decoded.All() {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, fmt.Sprint(*c))
		}
		if !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}

func TestDamagedRecordsGiveErrorsOrUsableChanges(t *testing.T) {
	random, records := rand.New(rand.NewPCG(2, 2)), examples(t)
	for range 20_000 {
		value := records[random.IntN(4)].Append(nil)
		for range 1 + random.IntN(3) {
			near := len(value) - 1 - random.IntN(1+random.IntN(len(value))) // most of a record is JSON
			value[near] = byte(random.Uint32())
		}
		value = value[:len(value)-random.IntN(3)]

		record, err := streamformat.Decode(value, nil)
		if err != nil {
			continue
		}
		count := 0
		for c, err := range record.All() {
			isOutside := func(column int) bool { return column < 0 || column >= len(record.Definition.Columns) }
			if count++; count > len(record.Data) || err == nil && slices.ContainsFunc(c.Unavailable, isOutside) {
				t.Fatalf("%x has the change %d: %+v", value, count, c)
			}
		}
	}
}

func randomText(random *rand.Rand, alphabet string, maxLength int) string {
	letters, text := []rune(alphabet), make([]rune, random.IntN(maxLength+1))
	for i := range text {
		text[i] = letters[random.IntN(len(letters))]
	}
	return string(text)
}

func TestPatternsMatchLikeRegularExpressions(t *testing.T) {
	random, translate := rand.New(rand.NewPCG(3, 3)), strings.NewReplacer("*", ".*", "?", ".", ".", `\.`)
	for range 20_000 {
		pattern := randomText(random, "aé.*?", 5)
		name := tablestream.Name{Namespace: randomText(random, "aé", 2), Table: randomText(random, "aé.*", 4)}

		expression := regexp.MustCompile("^" + translate.Replace(pattern) + "$")
		want := expression.MatchString(name.Table) || strings.Contains(pattern, ".") && expression.MatchString(name.String())
		if got := tablestream.Matches(pattern, name); got != want {
			t.Fatalf("Matches(%q, %+v) = %t", pattern, name, got)
		}
	}
}

func TestTopicsAreValidAndDoNotCollide(t *testing.T) {
	random, names := rand.New(rand.NewPCG(4, 4)), map[string]tablestream.Name{}
	isValid := regexp.MustCompile(`^[A-Za-z0-9._-]{1,249}$`)
	isOfSource := regexp.MustCompile("^" + streamformat.TopicPattern("p") + "$")

	for range 20_000 {
		name := tablestream.Name{Namespace: randomText(random, "aA_.é", 3), Table: "a" + randomText(random, "aA_.é ", 3)}
		if random.IntN(10) == 0 {
			name.Table = strings.Repeat("a", 230+random.IntN(20)) + name.Table
		}

		topic := streamformat.TopicOf("p", name)
		folded := strings.ToLower(strings.ReplaceAll(topic, ".", "_")) // as Kafka and some file systems compare them
		if other, isTaken := names[folded]; isTaken && other != name || !isValid.MatchString(topic) || !isOfSource.MatchString(topic) {
			t.Fatalf("%+v has the topic %s, which is not valid or belongs to %+v", name, topic, other)
		}
		names[folded] = name
	}
}

func TestTheFillOfAStoredColumnIsRead(t *testing.T) {
	column := definition(t).Columns[1]
	for stored, want := range map[string]string{`"AghmcmVl"`: "free", `"AgA="`: "", `""`: "unknown", `"Aghm"`: "unknown", `"AgAA"`: "unknown"} {
		if err := json.Unmarshal([]byte(`{"fill":`+stored+`}`), &column); err != nil {
			t.Fatal(err)
		}

		got := "unknown"
		if v, isKnown := column.FillValue(); isKnown {
			got = string(v.Encoded())
		}
		if got != want {
			t.Errorf("the fill %s is %q, want %q", stored, got, want)
		}
	}
}
