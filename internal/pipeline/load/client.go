package load

import (
	"context"
	"encoding/json"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// WriterClient calls the [Writer] in a session with a sink's plugin, with the messages that a copier sends. It lets the tests of
// targets play a copier. The errors of the writer are of the type [*Failure].
type WriterClient struct {
	Session connectapi.Scanner
}

// Open calls [Writer.Open].
func (c WriterClient) Open(ctx context.Context, d Destination) error {
	_, err := c.send(ctx, encode(nil, opOpen, d))
	return err
}

// Add calls [Writer.Add].
func (c WriterClient) Add(ctx context.Context, number int64, rows []byte) error {
	_, err := c.send(ctx, append(encode(nil, opRows, piece{Range: number}), rows...))
	return err
}

// AddColumns calls [Writer.Add] with vectors, whose message it gets from appendMessage.
func (c WriterClient) AddColumns(ctx context.Context, number int64, appendMessage func(dst []byte) []byte) error {
	_, err := c.send(ctx, appendMessage(encode(nil, opColumns, piece{Range: number})))
	return err
}

// EndRange calls [Writer.EndRange].
func (c WriterClient) EndRange(ctx context.Context, end RangeEnd) (wantsMore bool, err error) {
	result, err := c.send(ctx, encode(nil, opEndRange, end))
	return result.WantsMore, err
}

// Commit calls [Writer.Commit].
func (c WriterClient) Commit(ctx context.Context) (streamformat.Receipt, error) {
	result, err := c.send(ctx, encode(nil, opCommit, struct{}{}))
	return result.Receipt, err
}

// Discard calls [Writer.Discard].
func (c WriterClient) Discard(ctx context.Context) error {
	_, err := c.send(ctx, encode(nil, opDiscard, struct{}{}))
	return err
}

func (c WriterClient) send(ctx context.Context, request []byte) (result writeResult, err error) {
	response, err := c.Session.Scan(ctx, request, refuseData)
	if err != nil {
		return result, err
	}
	if err := json.Unmarshal(response, &result); err != nil {
		return result, fmt.Errorf("reading the response of a writer: %w", err)
	}

	if result.Failure != nil {
		return result, result.Failure
	}
	return result, nil
}
