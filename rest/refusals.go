package rest

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/access/admission"
)

// The reasons for which requests are refused or delayed, besides those of package admission.
const (
	badHandshake     = "tls_handshake"
	badHeaders       = "headers" // too large, too slow or malformed
	badHost          = "host"
	badOrigin        = "cross_origin"
	badContentType   = "content_type"
	badLogin         = "login"
	badForwarding    = "forwarded"
	tooManyFailures  = "failed_logins"
	tooFastAnonymous = "request_rate_before_login"
	bodyTooLarge     = "body_size"
	noBodyMemory     = "body_memory"
	tooManyUserBytes = "body_rate_per_user"
	tooManyUserCalls = "calls_per_user"
	jsonTooDeep      = "json_depth"
	jsonDuplicateKey = "json_duplicate_key"
)

// refusalCounter counts refusals by their reason.
type refusalCounter struct{ *prometheus.CounterVec }

func newRefusalCounter() refusalCounter {
	refusals := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "penstock_rest_refusals_total",
		Help: "Connections and requests of the REST interface that were refused or delayed.",
	}, []string{"reason"})

	for _, reason := range []string{
		admission.TooManyConnections, admission.TooManyFromAddress, admission.TooFastFromAddress, admission.TooFast,
		admission.TooManyPending, badHandshake, badHeaders, badHost, badOrigin, badContentType, badLogin, badForwarding,
		tooManyFailures, tooFastAnonymous, bodyTooLarge, noBodyMemory, tooManyUserBytes, tooManyUserCalls,
		jsonTooDeep, jsonDuplicateKey,
	} {
		refusals.WithLabelValues(reason) // so that the first refusal shows as an increase
	}
	return refusalCounter{refusals}
}

func (r refusalCounter) count(reason string) { r.WithLabelValues(reason).Inc() }
