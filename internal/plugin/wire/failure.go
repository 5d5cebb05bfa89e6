package wire

import (
	"errors"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

const (
	maxText         = 32 << 10     // bytes of an error message or a trace that is sent
	maxReceivedText = maxText + 64 // the sender has added how much it left out
	maxActionBytes  = 64           // of the name of a remedy

	maxRetryDelay = 24 * time.Hour // the longest delay that a plugin can ask for before the next attempt
)

// EncodeError returns the message of an error, or nil if there is none.
func EncodeError(err error) *connectpb.Failure {
	e := connectapi.AsError(err)
	if e == nil {
		return nil
	}
	return &connectpb.Failure{
		Kind:      connectpb.Failure_Kind(e.Kind),
		Message:   cut(e.Error(), maxText),
		Key:       e.Key,
		BackoffMs: e.RetryAfter.Milliseconds(),
		Trace:     cut(e.Trace, maxText),
		Remedy:    prefixOf(string(connectapi.RemedyOf(err)), maxActionBytes),
	}
}

// DecodeError returns the error that a message stands for, as a *connectapi.Error. The end of input wraps io.EOF.
func DecodeError(m *connectpb.Failure) error {
	if m == nil {
		return nil
	}

	kind := connectapi.System
	if m.Kind > connectpb.Failure_SYSTEM && m.Kind <= connectpb.Failure_END_OF_INPUT {
		kind = connectapi.Kind(m.Kind)
	}
	remedy := connectapi.Action(prefixOf(m.Remedy, maxActionBytes))
	cause := connectapi.WithRemedy(errors.New(cut(m.Message, maxReceivedText)), remedy)
	if kind == connectapi.EndOfInput {
		cause = io.EOF
	}
	retryAfterMs := min(max(m.BackoffMs, 0), maxRetryDelay.Milliseconds())

	return &connectapi.Error{
		Kind:       kind,
		Key:        cut(m.Key, maxReceivedText),
		RetryAfter: time.Duration(retryAfterMs) * time.Millisecond,
		Trace:      cut(m.Trace, maxReceivedText),
		Err:        cause,
	}
}

// cut returns a text with at most maxBytes bytes, and how many were left out. The result is valid UTF-8:
// protobuf refuses other strings, and the reason of a failure would be lost.
func cut(text string, maxBytes int) string {
	return strings.ToValidUTF8(shorten.EndWithCount(text, maxBytes), "\uFFFD")
}

// ToStatus returns a gRPC error that carries err, for the answer to a call.
func ToStatus(err error) error {
	if err == nil {
		return nil
	}
	failure := EncodeError(err)
	s, detailErr := status.New(codes.Unknown, failure.Message).WithDetails(failure)
	if detailErr != nil {
		return status.Error(codes.Unknown, failure.Message)
	}
	return s.Err()
}

// FromStatus returns the *connectapi.Error that a gRPC error carries. If the error is gRPC's own, such as a broken
// connection, FromStatus returns it unchanged and isPluginError is false.
func FromStatus(err error) (_ error, isPluginError bool) {
	s, isStatus := status.FromError(err)
	if err == nil || !isStatus {
		return err, false
	}
	for _, detail := range s.Details() {
		if failure, ok := detail.(*connectpb.Failure); ok {
			return DecodeError(failure), true
		}
	}
	if s.Code() == codes.Unknown { // from a plugin that does not use this package
		return &connectapi.Error{Kind: connectapi.System, Err: errors.New(cut(s.Message(), maxReceivedText))}, true
	}
	return err, false
}
