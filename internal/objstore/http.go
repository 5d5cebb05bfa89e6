package objstore

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// NewTransport returns a transport for the requests to a store.
func NewTransport() *http.Transport {
	const maxIdle = 16
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.MaxIdleConnsPerHost, t.IdleConnTimeout, t.ResponseHeaderTimeout = maxIdle, time.Minute, time.Minute
	t.DisableCompression = true // an object with Content-Encoding must keep its bytes
	return t
}

// IsWhole reports whether the range has all bytes.
func (r Range) IsWhole() bool { return r.Offset == 0 && r.Length == 0 }

// Header returns the value of the header Range.
func (r Range) Header() string {
	if r.Length == 0 {
		return fmt.Sprintf("bytes=%d-", r.Offset)
	}
	return fmt.Sprintf("bytes=%d-%d", r.Offset, r.Offset+r.Length-1)
}

// ObjectSize returns the size of the whole object, from the headers Content-Range and Content-Length of the response.
func (r Range) ObjectSize(contentRange string, contentLength int64) (int64, error) {
	_, total, _ := strings.Cut(contentRange, "/")
	if size, err := strconv.ParseInt(total, 10, 64); err == nil {
		return size, nil
	}

	if r.Offset > 0 || r.Length > 0 && contentLength > r.Length {
		return 0, &Error{Kind: ErrUnsupported, Status: http.StatusOK, Cause: errors.New("the server ignores the range of a request")}
	}
	return contentLength, nil
}
