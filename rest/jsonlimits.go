package rest

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/penstockio/penstock/rest/api"
)

const maxJSONDepth = 64

// jsonLevel is an object or an array that has begun.
type jsonLevel struct {
	isObject   bool
	keys       map[string]bool
	needsValue bool // the last token was a key
}

// checkJSONLimits returns an error if a body is nested too deeply, or has a key twice in one object. A proxy or a reviewer may
// take another of the two values than this server. reason is for the metric. Malformed JSON is left to the call's handler.
func checkJSONLimits(body []byte) (reason string, err error) {
	body = bytes.TrimPrefix(body, byteOrderMark)
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()

	levels := []jsonLevel{{}}
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		level := &levels[len(levels)-1]
		if key, isText := token.(string); isText && level.isObject && !level.needsValue {
			if level.keys[key] {
				return jsonDuplicateKey, api.Errorf(http.StatusBadRequest, "the JSON has the key %.100q twice, at %s: remove one",
					key, position(body, decoder.InputOffset()))
			}
			level.keys[key], level.needsValue = true, true
			continue
		}

		level.needsValue = false
		switch token {
		case json.Delim('{'):
			levels = append(levels, jsonLevel{isObject: true, keys: map[string]bool{}})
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
