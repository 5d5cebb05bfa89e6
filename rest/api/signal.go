package api

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

var signalTypes = []string{"execute-snapshot", "stop-snapshot", "pause-snapshot", "resume-snapshot", "log"}

// maxSignalIDBytes limits the id of a signal, which a connector stores in its offset for each table.
const maxSignalIDBytes = 128

// Signal is the body of POST /connectors/{name}/signals. It has the form of Debezium's signals.
type Signal struct {
	ID   string     `json:"id,omitempty"` // empty: the worker chooses one
	Type string     `json:"type"`
	Data SignalData `json:"data"`
}

// SignalData contains the arguments of a signal.
type SignalData struct {
	Type         string            `json:"type,omitempty"`             // of a snapshot: incremental or blocking
	Tables       []string          `json:"data-collections,omitempty"` // names or regular expressions
	Condition    string            `json:"additional-condition,omitempty"`
	Conditions   []SignalCondition `json:"additional-conditions,omitempty"`
	SurrogateKey string            `json:"surrogate-key,omitempty"`
	Message      string            `json:"message,omitempty"` // of the type log
}

// SignalCondition limits the snapshot of a table to some rows.
type SignalCondition struct {
	Table  string `json:"data-collection"`
	Filter string `json:"filter"` // SQL
}

// SignalInfo is the answer to POST /connectors/{name}/signals.
type SignalInfo struct {
	ID string `json:"id"`
}

// Check returns an error if the signal has the wrong shape. Only the connector knows whether its tables exist.
func (s *Signal) Check() error {
	isIncomplete := func(c SignalCondition) bool { return c.Table == "" || c.Filter == "" }

	switch {
	case !slices.Contains(signalTypes, s.Type):
		return fmt.Errorf(`the signal's "type" must be one of %s, not %.50q`, strings.Join(signalTypes, ", "), s.Type)
	case len(s.ID) > maxSignalIDBytes:
		return fmt.Errorf(`the signal's "id" is longer than %d bytes`, maxSignalIDBytes)
	case !slices.Contains([]string{"", "incremental", "blocking", "replace"}, strings.ToLower(s.Data.Type)):
		return fmt.Errorf(`the "type" in "data" must be incremental, blocking or replace, not %.50q`, s.Data.Type)
	case s.Type == "execute-snapshot" && len(s.Data.Tables) == 0:
		return errors.New(`execute-snapshot needs tables, as in "data": {"data-collections": ["shop.orders"]}`)
	case slices.Contains(s.Data.Tables, ""):
		return errors.New(`"data-collections" contains an empty name`)
	case slices.ContainsFunc(s.Data.Conditions, isIncomplete):
		return errors.New(`each of "additional-conditions" needs a "data-collection" and a "filter"`)
	}
	return nil
}
