// Package calls has the typed requests that a worker makes in a session with a plugin.
//
// A [Method] joins the name of a request with the types of its arguments and its result. The packages plans and cutovers declare
// theirs. A plugin lists what it serves in a [Router]. Reads, loads and the objects of a database are whole protocols, in the packages
// tablescan, load and dbobjects, and a router takes each under one name.
//
// On the wire, all requests have the forms that released plugins know. Only wire.go knows how to tell those apart.
package calls

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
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
	request, err := encodeRequest(m.Name, args)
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
		if err := json.Unmarshal(request, &args); err != nil {
			return nil, fmt.Errorf("reading the request %s: %w", m.Name, err)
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

// OfReads returns the handler for the protocol [Reads].
func OfReads(handle tablescan.Handler) Handler {
	return func(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
		return tablescan.Serve(ctx, request, send, handle)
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
