package requests

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// NameOf returns the name of a request, or "" if it has none.
func NameOf(request []byte) Name {
	const maxNameBytes = 64 // a request may have megabytes
	name, _, hasName := bytes.Cut(request[:min(len(request), maxNameBytes+1)], []byte{'\n'})
	if !hasName {
		return ""
	}
	return Name(name)
}

// EncodeRequest returns the request with a name and some arguments.
func EncodeRequest(name Name, args any) ([]byte, error) {
	body, err := json.Marshal(args)
	if err != nil {
		return nil, err
	}
	return slices.Concat([]byte(name+"\n"), body), nil
}

// DecodeRequest reads the arguments of a request.
func DecodeRequest(request []byte, args any) error {
	name, body, _ := bytes.Cut(request, []byte{'\n'})
	if err := json.Unmarshal(body, args); err != nil {
		return fmt.Errorf("reading the request %.40q: %w", name, err)
	}
	return nil
}

type refusal struct {
	Problem *tablescan.Problem `json:"problem"`
}

func encodeResponse(result any, err error) ([]byte, error) {
	if problem, isProblem := errors.AsType[*tablescan.Problem](err); isProblem {
		return json.Marshal(refusal{&tablescan.Problem{Code: problem.Code, Message: err.Error()}})
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}

func decodeResponse(response []byte, result any) error {
	var r refusal
	if err := cmp.Or(json.Unmarshal(response, &r), json.Unmarshal(response, result)); err != nil {
		return fmt.Errorf("reading the plugin's response: %w", err)
	}
	if r.Problem != nil {
		return r.Problem
	}
	return nil
}
