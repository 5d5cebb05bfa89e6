package eventbus

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

const recordVersion = 1

// The key of a bus is its name. Those of its rules and replays go on with one of these, and their own name.
const (
	ruleKeyPart   = "/rule/"
	replayKeyPart = "/replay/"
)

// header is what all records have.
type header struct {
	Version int    `json:"version"`
	Owner   string `json:"owner,omitempty"`
}

// busRecord is a bus in the config topic. Its secrets are sealed.
type busRecord struct {
	header
	ID  string  `json:"id"`
	Bus api.Bus `json:"bus"`

	problem error                   // why the record can't be read; it then has only a name
	secrets map[string]*secretCache // of its webhooks
}

// ruleRecord is a rule in the config topic. Its secrets are sealed, and of a sink it has only the class
// and the converter of values.
type ruleRecord struct {
	header
	Rule   api.BusRule       `json:"rule"`
	Queues map[string]string `json:"queues,omitempty"` // by target
}

// replayRecord is a replay in the config topic.
type replayRecord struct {
	header
	Replay api.BusReplay              `json:"replay"`
	Group  string                     `json:"group"` // its first offsets are committed before the record is written
	Ends   map[string]map[int32]int64 `json:"ends"`  // by topic and partition
}

func newRecord(key string, value any) (table.Record, error) {
	const maxRecordBytes = 256 << 10

	encoded, err := json.Marshal(value)
	if err == nil && len(encoded) > maxRecordBytes {
		err = errs.Errorf(errs.Invalid, "its settings have more than %d KiB", maxRecordBytes>>10)
	}
	return table.Record{Key: []byte(key), Value: encoded}, err
}

func tombstone(key string) table.Record { return table.Record{Key: []byte(key)} }

func decodeRecord(value []byte, record any, h *header) error {
	err := json.Unmarshal(value, record)
	if h.Version > recordVersion {
		return fmt.Errorf("its record has version %d of the format: upgrade this worker", h.Version)
	}
	return err
}

// topicPrefix begins the names of all topics, groups and connectors of buses.
const topicPrefix = "bus."

func topicOf(bus string) string      { return topicPrefix + bus }
func deadTopicOf(bus string) string  { return topicOf(bus) + ".dead" }
func traceTopicOf(bus string) string { return topicOf(bus) + ".trace" }

// nameOfTarget returns the name of a sink's connector, to which the secrets of a webhook are bound too.
func nameOfTarget(bus, rule, target string) string { return topicOf(bus) + "." + rule + "." + target }

func ledgerOf(queue string) string        { return queue + ".retries" }
func sinkDeadTopicOf(queue string) string { return queue + ".dead" }

// group returns the consumer group of the router. With the id, it never has the offsets of an earlier bus.
func (r *busRecord) group() string { return topicOf(r.Bus.Name) + "." + r.ID }

func (r *busRecord) inputs() []string { return append([]string{topicOf(r.Bus.Name)}, r.Bus.Sources...) }

func newID() string { return strings.ToLower(rand.Text()[:10]) }

var nameSyntax = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,59}$`)

func checkName(of, name string) error {
	if !nameSyntax.MatchString(name) {
		return invalidf("the name of a %s has 1 to 60 letters, digits, - and _, and begins with a letter or a digit; "+
			"%.70q does not", of, name)
	}
	return nil
}

func invalidf(format string, args ...any) error { return errs.Errorf(errs.Invalid, format, args...) }
