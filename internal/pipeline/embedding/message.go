package embedding

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Request asks for the vectors of some texts.
type Request struct {
	tablestream.Vector
	Texts []tablestream.VectorText

	IsUrgent   bool // the texts are those of changes, and not of a load
	IsRepeated bool // an earlier response has lacked them
}

// Response has a result for each text of a request.
type Response struct {
	Results []Result
	Wait    Wait // why some are pending
}

// Wait says why vectors are not there yet.
type Wait struct {
	Reason    string // empty if the model is just busy
	IsFailing bool
}

// Result is what has become of a text.
type Result struct {
	State  State
	Vector []byte // little-endian floats
}

// State is the kind of a result. The numbers are stored, and sent between workers.
type State byte

// The states.
const (
	Pending   State = 0
	Embedded  State = 1
	Shortened State = 2 // the model has only taken the beginning of the text
	Refused   State = 3 // the model takes other texts, but not this one
	Obsolete  State = 4 // the pipeline no longer has the model
)

// ObsoleteResponse returns the response of a pipeline that no longer has any model.
func ObsoleteResponse(r Request) Response {
	return Response{Results: slices.Repeat([]Result{{State: Obsolete}}, len(r.Texts))}
}

// Call sends a request to the embedder of a pipeline, wherever that runs.
type Call func(ctx context.Context, r Request) (Response, error)

// magic begins a message between workers. Its last byte is the version.
const magic = "\x00PVE\x01"

// IsMessage reports whether a message from another worker belongs to this package.
func IsMessage(message []byte) bool { return bytes.HasPrefix(message, []byte(magic)) }

// Encode returns the message for a request or a response.
func Encode[T Request | Response](body T) []byte {
	message := bytes.NewBufferString(magic)
	_ = gob.NewEncoder(message).Encode(body) // texts and numbers always can be
	return message.Bytes()
}

// Decode is the reverse of Encode.
func Decode[T Request | Response](message []byte) (body T, _ error) {
	if err := gob.NewDecoder(bytes.NewReader(bytes.TrimPrefix(message, []byte(magic)))).Decode(&body); err != nil {
		return body, fmt.Errorf("reading a message about vectors: %w", err)
	}
	return body, nil
}
