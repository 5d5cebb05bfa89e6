package schemas

import (
	"errors"
	"fmt"
)

// Code says what is wrong with a call to a registry. The values are the error codes of Confluent's interface, by which
// clients decide what to do.
type Code int

// The codes.
const (
	SubjectNotFound   Code = 40401
	VersionNotFound   Code = 40402
	SchemaNotFound    Code = 40403
	SubjectDeleted    Code = 40404 // it is soft-deleted already
	SubjectNotDeleted Code = 40405 // it must be soft-deleted before it can be deleted permanently
	VersionDeleted    Code = 40406 // it is soft-deleted already
	VersionNotDeleted Code = 40407 // it must be soft-deleted before it can be deleted permanently
	SubjectHasNoLevel Code = 40408
	SubjectHasNoMode  Code = 40409
	Incompatible      Code = 409
	InvalidSchema     Code = 42201
	InvalidVersion    Code = 42202
	InvalidLevel      Code = 42203
	InvalidMode       Code = 42204
	NotPermitted      Code = 42205 // the mode forbids it
	ReferenceExists   Code = 42206 // another schema uses this one
	DifferentID       Code = 42207 // an import gives an id that belongs to another schema
	InvalidSubject    Code = 42208
	SchemaTooLarge    Code = 42209
	InvalidRuleSet    Code = 42210
	ContextNotEmpty   Code = 42211
	AccessDenied      Code = 40301 // only external registries answer it
	StoreFailed       Code = 50001
	StoreTimedOut     Code = 50002
	RegistryNotReady  Code = 50003
)

// Error is an error of a registry. Its message is meant for the user.
type Error struct {
	Code    Code
	Message string
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an Error with a formatted message.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// CodeOf returns the code of the first Error that err wraps, or 0 if there is none.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return 0
}
