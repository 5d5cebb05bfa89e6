package httpclient

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

// StatusError is a response whose status is not 2xx.
type StatusError struct {
	Code       int
	RetryAfter time.Duration // see [Response.RetryAfter]
}

func (e *StatusError) Error() string {
	return strings.TrimSpace(fmt.Sprint("the response has the status ", e.Code, " ", http.StatusText(e.Code)))
}

// IsTransient reports whether the same request may succeed later.
func (e *StatusError) IsTransient() bool {
	return e.Code >= 500 || slices.Contains([]int{http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests}, e.Code)
}

// Err returns a [*StatusError] unless the status is 2xx.
func (r *Response) Err() error {
	if r.StatusCode/100 == 2 {
		return nil
	}
	return &StatusError{Code: r.StatusCode, RetryAfter: r.RetryAfter()}
}

var (
	linkSyntax     = regexp.MustCompile(`<([^>]*)>((?:"[^"]*"|[^,<"])*)`)
	relationSyntax = regexp.MustCompile(`(?i);\s*rel\s*=\s*(?:"([^"]*)"|([^;\s]+))`)
)

// Link returns the URL that the header Link has for a relation in lower case, such as "next", or "". It may be relative.
func (r *Response) Link(relation string) string {
	for _, link := range linkSyntax.FindAllStringSubmatch(strings.Join(r.Header.Values("Link"), ","), -1) {
		match := relationSyntax.FindStringSubmatch(link[2])
		if match != nil && slices.Contains(strings.Fields(strings.ToLower(match[1]+match[2])), relation) {
			return link[1]
		}
	}
	return ""
}
