package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The numbers of ClickHouse's errors, by what they mean for a task.
var (
	// Timeouts, a lack of memory or disk, too many parts or queries, and replicas or Keeper that are away.
	transientCodes = []int{3, 107, 159, 164, 202, 203, 209, 210, 225, 236, 241, 242, 243, 252, 285, 286, 289, 319, 394, 425, 473, 517, 999}

	// A value that can't be parsed or converted, or that violates a constraint.
	dataCodes = []int{6, 25, 26, 27, 38, 41, 53, 69, 70, 72, 117, 128, 130, 131, 190, 321, 349, 376, 407, 467, 469, 675, 676, 691}

	loginCodes         = []int{192, 193, 194, 195, 516}
	missingTableCodes  = []int{60, 81}
	missingColumnCodes = []int{10, 16, 47}
	lockedSettingCodes = []int{452}
)

const unknownSettingCode, tooManyPartsCode, accessDeniedCode = 115, 252, 497

// partitionLimit is the setting that bounds the partitions of one insert.
const partitionLimit = "max_partitions_per_insert_block"

// isAboutPartitions reports whether an insert has exceeded partitionLimit. That has the code of too many parts, but never passes.
func isAboutPartitions(err error) bool {
	return hasCode(err, []int{tooManyPartsCode}) && strings.Contains(err.Error(), partitionLimit)
}

// Error is an error that the server has sent.
type Error struct {
	Code    int // 0 if it is not from ClickHouse, but from a proxy
	Message string
}

func (e *Error) Error() string { return e.Message }

var codePattern = regexp.MustCompile(`\bCode: (\d+)`)

func errorOf(status int, body []byte) error {
	e := &Error{Message: fmt.Sprintf("ClickHouse responds with %d: %.600s", status, strings.TrimSpace(string(body)))}
	if match := codePattern.FindSubmatch(body); match != nil {
		e.Code, _ = strconv.Atoi(string(match[1]))
	}

	isProxyBusy := e.Code == 0 && (status >= http.StatusInternalServerError || status == http.StatusTooManyRequests)
	switch {
	case slices.Contains(loginCodes, e.Code), e.Code == 0 && status == http.StatusUnauthorized:
		return connectapi.ConfigErrorf("password", "the login was refused, so check username and password: %w", e)
	case e.Code == unknownSettingCode:
		return connectapi.ConfigError("clickhouseSettings", e)
	case slices.Contains(transientCodes, e.Code) && !isAboutPartitions(e), isProxyBusy:
		return connectapi.Retry(e, 0)
	}
	return e
}

// connectionError returns the error for a request without a response.
func (c *Client) connectionError(err error) error {
	if _, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err); isUntrusted {
		return connectapi.ConfigErrorf("tls.ca", "set tls.ca to the authority of the server's certificate: %w", err)
	}
	if _, isPlain := errors.AsType[tls.RecordHeaderError](err); isPlain {
		return connectapi.ConfigErrorf("ssl", "%s does not use TLS: set ssl=false, or another port", c.options.URL.Host)
	}
	return connectapi.Retry(fmt.Errorf("reaching ClickHouse at %s: %w", c.options.URL.Host, err), 0)
}

func hasCode(err error, codes []int) bool {
	e, isOfServer := errors.AsType[*Error](err)
	return isOfServer && slices.Contains(codes, e.Code)
}

// IsMissingTable reports whether an error says that a table or its database does not exist.
func IsMissingTable(err error) bool { return hasCode(err, missingTableCodes) }

// IsMissingColumn reports whether an error says that a column does not exist.
func IsMissingColumn(err error) bool { return hasCode(err, missingColumnCodes) }

// IsDenied reports whether an error says that the user lacks a privilege.
func IsDenied(err error) bool { return hasCode(err, []int{accessDeniedCode}) }
