package dbobjects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests"
)

// Op is what a [Request] asks for.
type Op string

// The operations of a source.
const (
	OpVersion   Op = "objects/version"    // returns a Database with only its dialect and its version
	OpList      Op = "objects/list"       // returns a Database whose objects may lack their SQL
	OpDump      Op = "objects/dump"       // returns a complete Database
	OpListLarge Op = "objects/list-large" // returns the page of large objects after a number
	OpReadLarge Op = "objects/read-large" // returns pieces with their data
)

// The operations of a sink. The package comment explains the three steps.
const (
	OpCompare  Op = "objects/compare" // returns what the target lacks, and changes nothing
	OpSecure   Op = "objects/secure"  // turns row level security on, and then does what OpCompare does
	OpPlan     Op = "objects/plan"    // returns what the target would lack after OpRestore, and changes nothing
	OpPrepare  Op = "objects/prepare"
	OpRehearse Op = "objects/rehearse"
	OpRestore  Op = "objects/restore"
	OpForget   Op = "objects/forget" // removes what the steps have stored

	OpCompareLarge Op = "objects/compare-large" // removes the copies that a page lacks, and returns what has to be copied
	OpWriteLarge   Op = "objects/write-large"
	OpGrantLarge   Op = "objects/grant-large" // gives the copies of a page their owners, grants and comments
)

// Request is what a worker sends in a session.
type Request struct {
	Op Op `json:"op"`

	Namespaces []string  `json:"namespaces,omitempty"`  // the databases of MySQL to list
	SearchPath string    `json:"search_path,omitempty"` // the worker's PATH, which a plugin does not inherit
	Database   *Database `json:"database,omitempty"`
	Page       Page      `json:"page,omitzero"`
	Pieces     []Piece   `json:"pieces,omitempty"`

	OnlyReferenced bool `json:"only_referenced,omitempty"` // of OpCompareLarge: a copied value must refer to each

	// WantsDefinitions makes OpList and OpDump add the definitions, with which OpSecure and OpRehearse compare the target.
	WantsDefinitions bool `json:"definitions,omitempty"`

	// IsWayBack is set if the target is the old database. It has all objects, but their contents are as old as the
	// cutover. OpList then adds the objects of the kinds Value and Contents, and OpSecure advances the sequences.
	IsWayBack bool `json:"way_back,omitempty"`
}

// Response is the response to a [Request].
type Response struct {
	Database *Database             `json:"database,omitempty"`
	Gaps     []tablescan.SchemaGap `json:"gaps,omitempty"`
	Page     Page                  `json:"page,omitzero"`
	Pieces   []Piece               `json:"pieces,omitempty"`

	// Resyncs has the topics of the tables that were created before a function which one of their generated columns calls.
	Resyncs []string `json:"resyncs,omitempty"`

	Warnings []string `json:"warnings,omitempty"`
	Error    string   `json:"error,omitempty"`
}

// Handler carries out requests.
type Handler func(context.Context, Request) (Response, error)

// ErrNoResponse means that a session has failed, as it does with a plugin that does not know these requests.
var ErrNoResponse = errors.New("the plugin has failed, or can't copy whole databases")

// Serve responds to a message.
func (h Handler) Serve(ctx context.Context, message []byte) ([]byte, error) {
	var request Request
	if err := requests.DecodeRequest(message, &request); err != nil {
		return nil, err
	}

	response, err := h(ctx, request)
	if err != nil {
		response = Response{Error: err.Error()}
	}
	return json.Marshal(response)
}

// Remote returns the handler that passes requests to a session. hide removes secrets from the plugin's errors.
func Remote(session connectapi.Scanner, hide func(error) error) Handler {
	return func(ctx context.Context, request Request) (response Response, _ error) {
		message, _ := requests.EncodeRequest(requests.Objects, request) // texts and numbers always can be
		message, err := session.Scan(ctx, message, func([]byte) error { return errors.New("it has sent rows") })
		if err == nil {
			err = json.Unmarshal(message, &response)
		}

		isAboutDatabase := request.Op == OpVersion || request.Op == OpList || request.Op == OpDump
		switch {
		case err != nil:
			return response, fmt.Errorf("%w: %w", ErrNoResponse, err)
		case response.Error != "":
			return response, hide(errors.New(response.Error))
		case isAboutDatabase && response.Database == nil:
			return response, ErrNoResponse
		}
		return response, nil
	}
}

// WithHandler returns a session that passes the requests of this package to a handler, and all others to a session.
func WithHandler(session connectapi.Scanner, h Handler) connectapi.Scanner {
	return requests.Router{requests.Objects: requests.WithoutRows(h.Serve)}.Before(session)
}
