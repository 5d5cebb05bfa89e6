package broker

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// kcat runs the command line tool of librdkafka with a broker, and returns its output.
func kcat(t testing.TB, b *Broker, input string, args ...string) string {
	t.Helper()
	return string(testenv.Kcat(t, []byte(input), append([]string{"-b", b.Addr()}, args...)...))
}

func TestKcatProducesAndConsumes(t *testing.T) {
	tier.In(t, tier.Full)
	const records = 200
	b := startBroker(t, t.TempDir(), nil)
	var input strings.Builder
	for i := range records {
		fmt.Fprintf(&input, "k%d:%s\n", i, strings.Repeat("penstock ", i%20+1))
	}

	for codec, name := range codecNames {
		for _, acks := range []string{"0", "1", "all"} {
			t.Run(name+"/acks="+acks, func(t *testing.T) {
				topic := "kcat-" + name + "-" + acks
				kcat(t, b, input.String(), "-P", "-t", topic, "-K:", "-z", name, "-X", "acks="+acks, "-X", "linger.ms=100")
				if acks == "0" { // kcat may end before the broker has read everything
					waitFor(t, "all records are there", func() bool { return endOffset(b, topic) == records })
				}

				if got := kcat(t, b, "", "-C", "-t", topic, "-e", "-q", "-K:"); got != input.String() {
					t.Errorf("kcat reads %d bytes, want %d", len(got), input.Len())
				}
				checkStoredCodec(t, consume(t, b, topic, records), uint8(codec))
			})
		}
	}
}

// endOffset returns the end of partition 0 of a topic, 0 if there is no such topic.
func endOffset(b *Broker, topic string) int64 {
	t := b.topics.Get(topic)
	if t == nil {
		return 0
	}
	q, _ := t.Queue(0)
	bounds, err := b.store.Bounds(q)
	if err != nil {
		return 0
	}
	return bounds.HighWatermark
}

// checkStoredCodec checks that the broker stores batches as the producer has compressed them.
func checkStoredCodec(t *testing.T, records []*kgo.Record, want uint8) {
	t.Helper()
	compressed := 0
	for _, r := range records {
		switch r.Attrs.CompressionType() {
		case want:
			compressed++
		case 0: // librdkafka does not compress what would not get smaller, such as a batch of one small record
		default:
			t.Fatalf("offset %d is stored with codec %d, want %d", r.Offset, r.Attrs.CompressionType(), want)
		}
	}
	if compressed < len(records)/2 {
		t.Errorf("only %d of %d records are stored with codec %d: was compression turned off?",
			compressed, len(records), want)
	}
}

func TestKcatContinuesAtTheCommittedOffset(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	consumeInGroup := func(n string) string {
		return kcat(t, b, "", "-G", "kcatgroup", "-q", "-c", n,
			"-X", "auto.offset.reset=earliest", "-X", "auto.commit.interval.ms=50", "grouped")
	}

	kcat(t, b, "1\n2\n3\n", "-P", "-t", "grouped")
	if got := consumeInGroup("3"); got != "1\n2\n3\n" {
		t.Fatalf("kcat reads %q", got)
	}
	if offset, ok := b.groups.FetchOffset("kcatgroup", b.topics.Get("grouped").ID, 0); !ok || offset.Offset != 3 {
		t.Fatalf("the committed offset is %+v", offset)
	}

	kcat(t, b, "4\n", "-P", "-t", "grouped")
	if got := consumeInGroup("1"); got != "4\n" {
		t.Fatalf("kcat reads %q afterwards", got)
	}
}

func TestNullAndEmptyAreDifferent(t *testing.T) {
	const topic = "nulls"
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	kcat(t, b, "k1:\n", "-P", "-t", topic, "-K:", "-Z") // null value
	kcat(t, b, "k2:\n", "-P", "-t", topic, "-K:")       // empty value
	kcat(t, b, ":v3\n", "-P", "-t", topic, "-K:")       // empty key
	kcat(t, b, "v4\n", "-P", "-t", topic, "-H", "a=", "-H", "b")

	check := func(when string) {
		t.Helper()
		want := "0 2 -1\n1 2 0\n2 0 2\n3 -1 2\n" // offset, and the lengths of key and value
		if got := kcat(t, b, "", "-C", "-t", topic, "-e", "-q", "-f", "%o %K %S\n"); got != want {
			t.Errorf("%s: got\n%swant\n%s", when, got, want)
		}
		headers := consume(t, b, topic, 4)[3].Headers
		wantHeaders := []kgo.RecordHeader{{Key: "a", Value: []byte{}}, {Key: "b"}}
		if !reflect.DeepEqual(headers, wantHeaders) {
			t.Errorf("%s: the headers are %+v", when, headers)
		}
	}
	check("at once")
	stopBroker(t, b)
	b = startBroker(t, dir, nil)
	check("after a restart")
}

func TestKcatFindsOffsetsByTime(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	for topic, codec := range map[string]kgo.CompressionCodec{
		"uncompressed": kgo.NoCompression(),
		"zstd":         kgo.ZstdCompression(),
	} {
		var records []*kgo.Record
		for _, ms := range []int64{1000, 2000, 2000} {
			records = append(records, &kgo.Record{Topic: topic, Value: []byte("v"), Timestamp: time.UnixMilli(ms)})
		}
		producer := newClient(t, b, kgo.ProducerBatchCompression(codec))
		if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}

		for timestamp, offsets := range map[string][]string{
			"-2":   {"0"},
			"0":    {"0"},
			"1500": {"1"},
			"2000": {"1"},
			"2001": {"-1", "3"}, // there is none: some versions of kcat show the end
			"-1":   {"3"},
		} {
			output := strings.TrimSpace(kcat(t, b, "", "-Q", "-t", topic+":0:"+timestamp))
			isRight := false
			for _, offset := range offsets {
				isRight = isRight || strings.HasSuffix(output, "offset "+offset)
			}
			if !isRight {
				t.Errorf("%s at %s: %q, want offset %s", topic, timestamp, output, offsets[0])
			}
		}
	}
}
