package http

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/eventbus/webhook"
	"github.com/penstockio/penstock/internal/settingname"
)

// message is a record as it is sent.
type message struct {
	index  int // in the batch of records
	origin connectapi.Origin
	value  []byte
	isJSON bool // the value is a struct, a map or an array
	address
}

// address is what the messages of one request have in common.
type address struct {
	isDelete bool
	url      string
	headers  string // the values of encoder.headers, each followed by a line break
}

// encoder makes messages of records, and requests of messages. Only the latter is safe for concurrent use.
type encoder struct {
	cfg     SinkConfig
	url     *httpclient.Template
	headers []header
	framing framing
	format  *valueFormat
	key     []byte // signs the requests; may be nil

	values []byte // of the messages of one batch
}

var recordPlaceholder = regexp.MustCompile(`^(topic|key|(key|value|header)\..+)$`)

func newEncoder(cfg SinkConfig) (e *encoder, err error) {
	e = &encoder{cfg: cfg, framing: cfg.framing(), format: newValueFormat(cfg)}
	if e.url, err = httpclient.URLTemplate(cfg.URL); err != nil {
		return nil, connectapi.ConfigError("http.url", err)
	}
	if err := checkHost(cfg.URL); err != nil {
		return nil, connectapi.ConfigError("http.url", err)
	}
	if cfg.Secret != "" {
		if e.key, err = webhook.Key(string(cfg.Secret)); err != nil {
			return nil, connectapi.ConfigError("http.signing.secret", err)
		}
	}
	if e.headers, err = cfg.headers(); err != nil {
		return nil, err
	}

	const known = "it is none of ${topic}, ${key}, ${key.FIELD}, ${value.FIELD} and ${header.NAME}"
	if name, ok := unknownName(e.url, recordPlaceholder); ok {
		return nil, connectapi.ConfigErrorf("http.url", "${%s}: %s", name, known)
	}
	for _, h := range e.headers {
		if name, ok := unknownName(h.value, recordPlaceholder); ok {
			return nil, connectapi.ConfigErrorf(cfg.headersKey(), "${%s}: %s", name, known)
		}
	}

	isOfKey := func(name string) bool { return strings.HasPrefix(name, "key") }
	if cfg.OnNull == "delete" && !slices.ContainsFunc(e.url.Names(), isOfKey) {
		return nil, connectapi.ConfigErrorf("behavior.on.null.values", "delete needs ${key} or ${key.FIELD} in http.url")
	}
	if _, isValid := newHeader(cmp.Or(cfg.IdempotencyHeader, "None"), ""); !isValid {
		return nil, connectapi.ConfigErrorf("http.idempotency.header", "%q is no name of a header", cfg.IdempotencyHeader)
	}
	if _, isValid := newHeader("Content-Type", cfg.ContentType); !isValid {
		return nil, connectapi.ConfigErrorf("http.headers.content.type", "must not have line breaks or other control characters")
	}
	return e, nil
}

// unknownName returns a placeholder of a template that a pattern does not match.
func unknownName(t *httpclient.Template, known *regexp.Regexp) (string, bool) {
	for _, name := range t.Names() {
		if !known.MatchString(name) {
			return name, true
		}
	}
	return "", false
}

// encode returns a message whose value is valid until values is reused.
func (e *encoder) encode(index int, record *connectapi.Record) (m message, err error) {
	m = message{index: index, origin: record.Original, address: address{isDelete: record.Value.IsNull()}}
	valueOf := func(name string) (string, error) { return e.placeholderValue(record, name) }
	if m.url, err = e.url.Fill(valueOf); err != nil {
		return m, fmt.Errorf("%s: %w", settingname.Of("http.url"), err)
	}
	for _, h := range e.headers {
		value, err := h.value.Fill(valueOf)
		if err != nil {
			return m, fmt.Errorf("header %s: %w", h.name, err)
		}
		m.headers += value + "\n"
	}

	if !m.isDelete {
		values, err := e.appendValue(e.values, record.Value)
		if err != nil {
			return m, err
		}
		m.value, e.values = values[len(e.values):], values
		m.isJSON = isStructured(record.Value)
	}
	return m, nil
}

// isStructured reports whether a value has parts, with a schema or without.
func isStructured(v connectapi.Value) bool {
	if s := v.Schema(); s != nil {
		return s.Type() == connectapi.TypeStruct || s.Type() == connectapi.TypeMap || s.Type() == connectapi.TypeArray
	}
	text := v.Encoded()
	return len(text) > 0 && (text[0] == '{' || text[0] == '[')
}

func (e *encoder) appendValue(dst []byte, v connectapi.Value) ([]byte, error) {
	s := v.Schema()
	isText := s != nil && (s.Type() == connectapi.TypeString || s.Type() == connectapi.TypeBytes && s.Name() == "")

	switch {
	case isText && (e.cfg.Format == "string" || json.Valid(v.Encoded())):
		return append(dst, v.Encoded()...), nil
	case s == nil && e.cfg.Format == "string":
		return v.AppendText(dst)
	}
	return e.format.appendJSON(dst, v)
}

func (e *encoder) placeholderValue(record *connectapi.Record, name string) (_ string, err error) {
	part, path, hasPath := strings.Cut(name, ".")
	v := record.Key
	switch part {
	case "topic":
		return record.Topic, nil
	case "value":
		v = record.Value
	case "header":
		v, _ = record.Headers.Get(path)
		hasPath = false
	}

	if hasPath {
		if v, err = v.Field(strings.Split(path, ".")...); err != nil {
			return "", err
		}
	}
	if v.IsNull() || v.Schema() == nil && string(v.Encoded()) == "null" {
		return "", errors.New("the record has no value for it")
	}

	text, err := e.format.text(v)
	if len(text) > maxPlaceholderBytes {
		return "", fmt.Errorf("its value has %d bytes, and may have %d", len(text), maxPlaceholderBytes)
	}
	return string(text), err
}

const maxPlaceholderBytes = 8 << 10

// request returns the request for messages with the same address.
func (e *encoder) request(messages []message) request {
	r := e.unsignedRequest(messages)
	if e.key != nil {
		webhook.Sign(r.header, "msg_"+e.idempotencyKey(messages), time.Now(), r.body, [][]byte{e.key})
	}
	return r
}

func (e *encoder) unsignedRequest(messages []message) request {
	first := messages[0]
	r := request{method: http.MethodDelete, url: first.url, header: http.Header{}}
	values := first.headers
	for _, h := range e.headers {
		var value string
		value, values, _ = strings.Cut(values, "\n")
		r.header[h.name] = append(r.header[h.name], value)
	}
	if name := e.cfg.IdempotencyHeader; name != "" && r.header.Get(name) == "" {
		r.header.Set(name, e.idempotencyKey(messages))
	}
	if first.isDelete {
		return r
	}

	if contentType := cmp.Or(e.cfg.ContentType, r.header.Get("Content-Type"), e.defaultContentType(messages)); contentType != "" {
		r.header.Set("Content-Type", contentType)
	}
	r.method, r.body = e.cfg.Method, e.framing.join(messages)
	return r
}

// defaultContentType returns "" unless the body is known to be JSON, or lines of it.
func (e *encoder) defaultContentType(messages []message) string {
	switch f := e.framing; {
	case e.cfg.Format == "json":
		return "application/json"
	case e.cfg.hasJavaClass(), f.prefix != "", slices.ContainsFunc(messages, func(m message) bool { return !m.isJSON }):
		return ""
	case f.maxRecords == 1:
		return "application/json"
	case f.separator == "\n":
		return "application/x-ndjson"
	}
	return ""
}

// join returns a new slice, since the transport may still read a body after a response has come.
func (f framing) join(messages []message) []byte {
	size := len(f.prefix) + len(f.suffix)
	for _, m := range messages {
		size += len(m.value) + len(f.separator)
	}

	body := append(make([]byte, 0, size), f.prefix...)
	for i, m := range messages {
		if i > 0 {
			body = append(body, f.separator...)
		}
		body = append(body, m.value...)
	}
	return append(body, f.suffix...)
}

// idempotencyKey returns a hash of the connector's name and of where the messages come from. A topic that is created again
// has another history, so its records do not pass for earlier ones.
func (e *encoder) idempotencyKey(messages []message) string {
	text := append(make([]byte, 0, 128+4*len(messages)), e.cfg.Raw["name"]...)
	var last connectapi.Origin
	for _, m := range messages {
		o := m.origin
		if o.Topic != last.Topic || o.Partition != last.Partition || o.History != last.History {
			text = fmt.Appendf(text, "\x00%s %s %d ", o.Topic, o.History, o.Partition)
		}
		text, last = binary.AppendUvarint(text, uint64(o.Offset)+1), o // never a zero, which begins the above
	}

	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// namesRecords reports whether the URL can differ between the records of a topic.
func (e *encoder) namesRecords() bool {
	return slices.ContainsFunc(e.url.Names(), func(name string) bool { return name != "topic" })
}
