package elasticsearch

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/penstockio/penstock/connect-api"
)

// transcoder turns records into actions, and values into JSON. It is for one goroutine.
type transcoder struct {
	set   *settings
	nodes map[uint64]*node // by the fingerprint of their schema

	// Most records have the topic and the schemas of the one before.
	lastValue, lastKey compiledSchema
	topic, name        string // the last topic, and its index

	// These belong to the last record.
	document  []byte
	keyFields []keyField
	keyTexts  []byte
	idFields  []idField // those fields of the key that make the id
}

type compiledSchema struct {
	schema *connectapi.Schema
	node   *node
}

// maxSchemas limits how many compiled schemas a task keeps.
const maxSchemas = 20_000

func newTranscoder(set *settings) *transcoder {
	return &transcoder{set: set, nodes: map[uint64]*node{}}
}

// index is settings.index with the last answer remembered.
func (t *transcoder) index(topic string) (string, error) {
	if topic == t.topic && topic != "" {
		return t.name, nil
	}
	name, err := t.set.index(topic)
	if err == nil {
		t.topic, t.name = strings.Clone(topic), name
	}
	return name, err
}

// node returns the compiled schema of a value.
func (t *transcoder) node(s *connectapi.Schema) (*node, error) { return t.compile(s, &t.lastValue) }

// keyNode returns the compiled schema of a key.
func (t *transcoder) keyNode(s *connectapi.Schema) (*node, error) { return t.compile(s, &t.lastKey) }

func (t *transcoder) compile(s *connectapi.Schema, last *compiledSchema) (*node, error) {
	if s == last.schema {
		return last.node, nil
	}

	n, isKnown := t.nodes[s.Fingerprint()]
	if !isKnown {
		var err error
		if n, err = compile(s, t.set); err != nil {
			return nil, err
		}
		makeRoom(t.nodes, maxSchemas)
		t.nodes[s.Fingerprint()] = n
	}

	*last = compiledSchema{s, n}
	return n, nil
}

// bytesWriter compacts JSON behind bytes that are there already.
type bytesWriter struct{ dst []byte }

func (w bytesWriter) compact(text []byte) ([]byte, error) {
	b := bytes.NewBuffer(w.dst)
	err := json.Compact(b, text)
	return b.Bytes(), err
}
