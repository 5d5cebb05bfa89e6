package rest

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/penstockio/penstock/rest/api"
)

const maxJSONDepth = 64

// jsonLevel is an object or an array that has begun.
type jsonLevel struct {
	isObject   bool
	values     map[string]json.Token // by key: the first token of its value
	key        string                // the last one
	needsValue bool                  // the last token was that key
}

// setValue notes the value of the last key. It returns false if that key has had another value.
func (l *jsonLevel) setValue(token json.Token) bool {
	earlier, isRepeated := l.values[l.key]
	l.values[l.key], l.needsValue = token, false

	_, isNested := token.(json.Delim)
	isComment := strings.HasPrefix(l.key, "_") || strings.HasPrefix(l.key, "#") || strings.HasPrefix(l.key, "//")
	return !isRepeated || isComment || earlier == token && !isNested
}

// checkJSONLimits returns an error if a body is nested too deeply, or has two values for a key in one object. A proxy or a reviewer may
// take another of the two values than this server. reason is for the metric. Malformed JSON is left to the call's handler.
func checkJSONLimits(body []byte) (reason string, err error) {
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()

	levels := []jsonLevel{{}}
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		level := &levels[len(levels)-1]
		if key, isText := token.(string); isText && level.isObject && !level.needsValue {
			level.key, level.needsValue = key, true
			continue
		}
		if level.needsValue && !level.setValue(token) {
			return jsonDuplicateKey, api.Errorf(http.StatusBadRequest,
				"the JSON has the key %.100q twice, with different values, at %s: remove one",
				level.key, position(body, decoder.InputOffset()))
		}

		switch token {
		case json.Delim('{'):
			levels = append(levels, jsonLevel{isObject: true, values: map[string]json.Token{}})
		case json.Delim('['):
			levels = append(levels, jsonLevel{})
		case json.Delim('}'), json.Delim(']'):
			levels = levels[:len(levels)-1]
		}
		if len(levels)-1 > maxJSONDepth {
			return jsonTooDeep, api.Errorf(http.StatusBadRequest, "the JSON is nested more than %d levels deep", maxJSONDepth)
		}
	}
	return "", nil
}
