package client

import (
	"bytes"
	"fmt"
	"io"
	"net/http"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/penstockio/penstock/runtime/schemas"
)

// Limits of an answer. Any user who configures a connector chooses the registry, so it can't be trusted.
const (
	maxHeaderSize   = 64 << 10
	maxAnswerSize   = 8 * schemas.MaxTextSize // has room for the largest schema with all characters escaped
	maxAnswerValues = 20_000                  // of JSON; a short one can take a hundred times its size when decoded
)

// limitedTransport fails for answers that are above maxAnswerSize or maxAnswerValues.
type limitedTransport struct{ http.RoundTripper }

func (t limitedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxAnswerSize))
	if err != nil {
		return nil, err
	}
	if countValues(body) > maxAnswerValues {
		return nil, fmt.Errorf("its response has more than %d values", maxAnswerValues)
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// countValues returns about how many values a JSON text has: the number of commas outside of strings.
func countValues(text []byte) int {
	count, isInString := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			isInString = !isInString
		case c == ',' && !isInString:
			count++
		}
	}
	return count
}

// checkSize returns an error if an answer has a larger schema than our own registry accepts, or overlong names. The
// limits of the parsers rely on the first, and converters keep the names.
func (c *Client) checkSize(answer sr.SubjectSchema) error {
	longestName := max(len(answer.Subject), len(answer.GUID))
	for _, r := range answer.References {
		longestName = max(longestName, len(r.Name), len(r.Subject))
	}

	switch {
	case len(answer.Schema.Schema) > schemas.MaxTextSize:
		return schemas.Errorf(schemas.SchemaTooLarge,
			"the schema registry at %s responded with a schema of more than %d MB", c.urls, schemas.MaxTextSize>>20)
	case longestName > schemas.MaxNameSize:
		return schemas.Errorf(schemas.SchemaTooLarge,
			"the schema registry at %s responded with a name of more than %d bytes", c.urls, schemas.MaxNameSize)
	}
	return nil
}
