package deadletter

import (
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/policy"
)

// HeaderPrefix begins the names of the headers that say what failed.
const HeaderPrefix = "__connect.errors."

// maxMessageBytes bounds the text of an error in a header.
const maxMessageBytes = 4096

// Failure describes which record failed, where and why.
type Failure struct {
	Origin    connectapi.Origin // a partition or an offset that is not known is negative
	Connector string
	Task      int
	Stage     policy.Stage
	Message   string
}

// Headers returns the headers by which Kafka Connect describes a failure.
func (f Failure) Headers() []kgo.RecordHeader {
	var headers []kgo.RecordHeader
	add := func(name, value string) {
		headers = append(headers, kgo.RecordHeader{Key: HeaderPrefix + name, Value: []byte(value)})
	}

	add("topic", f.Origin.Topic)
	if f.Origin.Partition >= 0 {
		add("partition", strconv.Itoa(int(f.Origin.Partition)))
	}
	if f.Origin.Offset >= 0 {
		add("offset", strconv.FormatInt(f.Origin.Offset, 10))
	}
	add("connector.name", f.Connector)
	add("task.id", strconv.Itoa(f.Task))
	add("stage", string(f.Stage))
	add("class.name", "penstock")
	add("exception.class.name", "org.apache.kafka.connect.errors.DataException")
	add("exception.message", shortenMessage(f.Message))
	add("exception.stacktrace", shortenMessage(f.Message))
	return headers
}

func shortenMessage(text string) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxMessageBytes)], "?"))
}

// FailureOf returns what the headers of a dead letter say. Without them, Connector is empty.
func FailureOf(letter *kgo.Record) Failure {
	number := func(name string, bits int) int64 {
		n, err := strconv.ParseInt(Header(letter, name), 10, bits)
		if err != nil {
			return -1
		}
		return n
	}

	return Failure{
		Origin: connectapi.Origin{
			Topic:     Header(letter, "topic"),
			Partition: int32(number("partition", 32)),
			Offset:    number("offset", 64),
		},
		Connector: Header(letter, "connector.name"),
		Task:      int(number("task.id", 32)),
		Stage:     policy.Stage(Header(letter, "stage")),
		Message:   Header(letter, "exception.message"),
	}
}

// Header returns a header whose name follows HeaderPrefix. A record that failed twice has two, and the later one counts.
func Header(letter *kgo.Record, name string) string {
	for _, header := range slices.Backward(letter.Headers) {
		if header.Key == HeaderPrefix+name {
			return shortenMessage(string(header.Value))
		}
	}
	return ""
}

// OwnHeaders returns the headers that a record had before it failed.
func OwnHeaders(letter *kgo.Record) []kgo.RecordHeader {
	return slices.DeleteFunc(slices.Clone(letter.Headers), func(header kgo.RecordHeader) bool {
		return strings.HasPrefix(header.Key, HeaderPrefix)
	})
}
