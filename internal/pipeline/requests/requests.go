package requests

import (
	"context"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Name names a request, or all requests of a protocol.
type Name string

// These are the protocols.
const (
	Reads   Name = "reads"
	Loads   Name = "loads"
	Objects Name = "objects"
)

// None is the type of empty arguments and results.
type None = struct{}

// Method is a kind of request. Both types are structs, whose members become those of the messages.
type Method[Args, Result any] struct{ Name Name }

// Call makes a request. After an error that is no [tablescan.Problem], the session can only be closed.
func (m Method[Args, Result]) Call(ctx context.Context, session connectapi.Scanner, args Args) (result Result, _ error) {
	request, err := EncodeRequest(m.Name, args)
	if err != nil {
		return result, err
	}

	refuseRows := func([]byte) error { return errors.New("the plugin has sent rows that were not asked for") }
	response, err := session.Scan(ctx, request, refuseRows)
	if err == nil {
		err = decodeResponse(response, &result)
	}
	return result, err
}

// Handle makes a router pass the method's requests to a function.
func (m Method[Args, Result]) Handle(r Router, do func(context.Context, Args) (Result, error)) {
	r[m.Name] = func(ctx context.Context, request []byte, _ func([]byte) error) ([]byte, error) {
		var args Args
		if err := DecodeRequest(request, &args); err != nil {
			return nil, err
		}
		return encodeResponse(do(ctx, args))
	}
}

// Handler responds to a request, like [connectapi.Scanner.Scan].
type Handler func(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error)

// WithoutRows returns the handler for a protocol whose requests have a single response.
func WithoutRows(serve func(context.Context, []byte) ([]byte, error)) Handler {
	return func(ctx context.Context, request []byte, _ func([]byte) error) ([]byte, error) {
		return serve(ctx, request)
	}
}

// Router has the handlers of a session.
type Router map[Name]Handler

// Scan implements [connectapi.Scanner].
func (r Router) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	name := NameOf(request)
	if handle := r[name]; handle != nil {
		return handle(ctx, request, send)
	}
	return nil, fmt.Errorf("the plugin's session does not serve the request %.40q", name)
}

// Close implements [connectapi.Scanner].
func (Router) Close(context.Context) error { return nil }

// Before returns a session that passes the requests without a handler on to another session, which may be nil.
func (r Router) Before(other connectapi.Scanner) connectapi.Scanner {
	if other == nil {
		return r
	}
	return chain{other, r}
}

type chain struct {
	connectapi.Scanner
	first Router
}

func (c chain) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	if handle := c.first[NameOf(request)]; handle != nil {
		return handle(ctx, request, send)
	}
	return c.Scanner.Scan(ctx, request, send)
}
