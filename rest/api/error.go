package api

import "fmt"

// Error is the body of an answer to a call that failed. ErrorCode is the same as the HTTP status.
type Error struct {
	ErrorCode int    `json:"error_code"`
	Message   string `json:"message"`

	// These describe the first key that is refused in a pipeline file. The message has all.
	Path   string `json:"path,omitempty"`
	Remedy string `json:"remedy,omitempty"`
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an Error with an HTTP status and a formatted message.
func Errorf(status int, format string, args ...any) *Error {
	return &Error{ErrorCode: status, Message: fmt.Sprintf(format, args...)}
}
