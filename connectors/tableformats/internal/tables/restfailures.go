package tables

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"github.com/apache/iceberg-go/catalog/rest"
)

// statusOf returns the HTTP status with which a REST catalog has refused a request, or 0.
//
// The library has one error for 405, 408, 429 and others, although some of these mean "never" and others "later". It keeps
// the status in a field that it does not export. A test fails if a later version renames that field.
func statusOf(err error) int {
	for ; err != nil; err = errors.Unwrap(err) {
		if v := reflect.ValueOf(err); v.Kind() == reflect.Struct {
			if status := v.FieldByName("statusCode"); status.CanInt() {
				return int(status.Int())
			}
		}
	}
	return 0
}

// statusTokenExpired is a status of Iceberg's protocol that HTTP lacks.
const statusTokenExpired = 419

func refusesToken(err error) bool {
	status := statusOf(err)
	return status == http.StatusUnauthorized || status == statusTokenExpired
}

// refusesDelegation reports whether Polaris has refused a request because that asks for credentials of the store.
func refusesDelegation(err error) bool {
	return statusOf(err) == http.StatusBadRequest &&
		(strings.Contains(err.Error(), "Credential vending was requested") || strings.Contains(err.Error(), "X-Iceberg-Access-Delegation"))
}

// IsTransient reports whether a REST catalog was busy or had a failure of its own, so that the request may succeed later.
func IsTransient(err error) bool {
	switch statusOf(err) {
	case http.StatusRequestTimeout, statusTokenExpired, http.StatusTooManyRequests, http.StatusInternalServerError,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// isUnsupported reports whether a REST catalog lacks an operation, or does not allow it.
func isUnsupported(err error) bool {
	switch statusOf(err) {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotAcceptable,
		http.StatusNotImplemented:
		return true
	}
	return errors.Is(err, rest.ErrEndpointNotSupported)
}

// withScopeAdvice names the setting for the scope if a token endpoint has refused that.
func withScopeAdvice(err error) error {
	if errors.Is(err, rest.ErrOAuthError) && strings.Contains(err.Error(), "invalid_scope") {
		return fmt.Errorf("%w. Set %sscope to a scope that the catalog knows, such as PRINCIPAL_ROLE:ALL for Polaris",
			err, KeyPrefix)
	}
	return err
}
