package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/rest/api"
)

// pathParam returns a parameter of the path. gin leaves it escaped if the request has a RawPath, as with an escaped
// slash.
func pathParam(c *gin.Context, name string) string {
	value := c.Param(name)
	if c.Request.URL.RawPath == "" {
		return value
	}
	if unescaped, err := url.PathUnescape(value); err == nil {
		return unescaped
	}
	return value
}

// boolQuery returns the value of a query parameter that is true or false. Without it, the value is false.
func boolQuery(c *gin.Context, name string) (bool, error) {
	values, isGiven := c.GetQueryArray(name)
	text := strings.ToLower(strings.Join(values, ","))
	if isGiven && text != "true" && text != "false" {
		return false, api.Errorf(http.StatusBadRequest, "query parameter %s=%s must be true or false", name, text)
	}
	return text == "true", nil
}

// optionQuery is like boolQuery, but a parameter without a value is false, as in the Java servers.
func optionQuery(c *gin.Context, name string) (bool, error) {
	if c.Query(name) == "" {
		return false, nil
	}
	return boolQuery(c, name)
}

// checkQuery refuses unknown, empty and repeated parameters. A call with a misspelled dry_run must not change anything.
func checkQuery(c *gin.Context, known ...string) error {
	query, err := url.ParseQuery(c.Request.URL.RawQuery)
	if err != nil {
		return api.Errorf(http.StatusBadRequest, "the query is malformed: %v", err)
	}
	for name, values := range query {
		if len(values) > 1 || values[0] == "" {
			return api.Errorf(http.StatusBadRequest, "query parameter %.100q must have exactly one value", name)
		}
		if name != forwardParameter && !slices.Contains(known, name) {
			return api.Errorf(http.StatusBadRequest, "query parameter %.100q is not known; known are %s",
				name, strings.Join(known, ", "))
		}
	}
	return nil
}

// isQueryTrue is boolQuery without the error: a wrong value is false.
func isQueryTrue(c *gin.Context, name string) bool {
	value, _ := boolQuery(c, name)
	return value
}

func readBody(c *gin.Context) ([]byte, error) {
	body, err := io.ReadAll(c.Request.Body)
	switch tooLarge, isTooLarge := errors.AsType[*http.MaxBytesError](err); {
	case isTooLarge:
		return nil, api.Errorf(http.StatusRequestEntityTooLarge, "the request's body is larger than %d bytes",
			tooLarge.Limit)
	case err != nil:
		return nil, api.Errorf(http.StatusBadRequest, "reading the request's body: %v", err)
	}
	return body, nil
}

// decodeBody decodes the JSON object in a request's body into v. Errors say where the mistake is.
func decodeBody(c *gin.Context, v any) error {
	body, err := readBody(c)
	if err != nil {
		return err
	}
	if len(bytes.TrimSpace(body)) == 0 {
		return api.Errorf(http.StatusBadRequest, "the request has no body: send a JSON object")
	}

	if string(bytes.TrimSpace(body)) == "null" {
		return api.Errorf(http.StatusBadRequest, "the request's body is null: send a JSON object")
	}
	if err := checkUTF8(body); err != nil {
		return err
	}

	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(v); err != nil {
		return describeJSONError(err, body, decoder.InputOffset(), v)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return api.Errorf(http.StatusBadRequest, "malformed JSON at %s: there is more after the object",
			position(body, decoder.InputOffset()))
	}
	return checkMembersDiffer(body, v)
}

// checkMembersDiffer refuses two members that the decoder has taken for the same field of a struct, since it ignores case.
func checkMembersDiffer(body []byte, v any) error {
	var members map[string]json.RawMessage
	if reflect.TypeOf(v).Elem().Kind() != reflect.Struct || json.Unmarshal(body, &members) != nil {
		return nil
	}

	earlier := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		folded := strings.ToLower(strings.ToUpper(name))
		if other, exists := earlier[folded]; exists {
			return api.Errorf(http.StatusBadRequest, "the JSON has both %.100q and %.100q: remove one", other, name)
		}
		earlier[folded] = name
	}
	return nil
}

// checkUTF8 refuses a body in another encoding.
func checkUTF8(body []byte) error {
	if err := textfile.CheckUTF8(body); err != nil {
		return api.Errorf(http.StatusBadRequest, "reading the request's body: %v", err)
	}
	return nil
}

// describeJSONError returns the answer to a body that could not be decoded into v. offset is where the
// decoder has stopped.
func describeJSONError(err error, body []byte, offset int64, v any) *api.Error {
	var syntaxError *json.SyntaxError
	var typeError *json.UnmarshalTypeError
	switch {
	case errors.As(err, &syntaxError):
		wrongByte := max(syntaxError.Offset-1, 0)
		return api.Errorf(http.StatusBadRequest, "malformed JSON at %s: %v", position(body, wrongByte), err)

	case errors.Is(err, io.ErrUnexpectedEOF):
		return api.Errorf(http.StatusBadRequest, "malformed JSON at %s: it ends too early",
			position(body, int64(len(body))))

	case errors.As(err, &typeError) && typeError.Field != "":
		return api.Errorf(http.StatusBadRequest, "JSON of the wrong shape: %q must be %s, found %s",
			typeError.Field, jsonType(typeError.Type.Kind().String()), jsonType(typeError.Value))

	case errors.As(err, &typeError):
		expected := "a JSON object of keys and values"
		if _, isCreate := v.(*api.CreateRequest); isCreate {
			expected = `a JSON object with "name" and "config"`
		}
		return api.Errorf(http.StatusBadRequest, "JSON of the wrong shape: expected %s, found %s",
			expected, jsonType(typeError.Value))
	}
	return api.Errorf(http.StatusBadRequest, "JSON of the wrong shape at %s: %v", position(body, offset), err)
}

// jsonType returns the name of a type in JSON, with an article. kind is the name of a Go kind, or what the JSON decoder
// calls a value, such as "number 1e999".
func jsonType(kind string) string {
	kind, _, _ = strings.Cut(kind, " ")
	switch kind {
	case "int", "int32", "int64":
		return "a whole number"
	case "array", "slice":
		return "an array"
	case "object", "map", "struct":
		return "an object"
	case "bool":
		return "true or false"
	}
	return "a " + kind
}

// position returns the line and the column of an offset in a text.
func position(text []byte, offset int64) string {
	before := text[:min(int(offset), len(text))]
	line := bytes.Count(before, []byte("\n")) + 1
	column := len(before) - bytes.LastIndexByte(before, '\n')
	return fmt.Sprintf("line %d, column %d", line, column)
}
