package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/rest/api"
)

// handler does what a call asks for, and returns the answer. An error is turned into an answer by toAPIError.
type handler func(c *gin.Context) (response, error)

// response is the answer to a call.
type response struct {
	status   int
	location string // URL of a connector that was created; "": none was
	body     any    // is sent as JSON; nil: none
	encoded  []byte // the JSON that another worker has answered; used if body is nil
}

func success(body any) response { return response{status: http.StatusOK, body: body} }

// created returns the answer to a call that has created a connector.
func created(c *gin.Context, info api.ConnectorInfo) response {
	return response{status: http.StatusCreated, location: connectorURL(c, info.Name), body: info}
}

func connectorURL(c *gin.Context, name string) string {
	return schemeOf(c.Request) + c.Request.Host + "/connectors/" + url.PathEscape(name)
}

// respond turns a handler into one for gin, which sends the answer.
func respond(handle handler) gin.HandlerFunc {
	return func(c *gin.Context) {
		r, err := handle(c)
		if err != nil && errors.Is(context.Cause(c.Request.Context()), errSessionEnded) {
			err = errSessionEnded
		}
		if err != nil {
			abort(c, toAPIError(err))
			return
		}
		r.write(c)
	}
}

func (r response) write(c *gin.Context) {
	if r.location != "" {
		c.Header("Location", r.location)
	}
	switch {
	case r.body != nil:
		writeJSON(c, r.status, r.body)
	case len(r.encoded) > 0:
		writeBody(c, r.status, "application/json", r.encoded)
	default:
		c.Status(r.status)
		c.Writer.WriteHeaderNow()
	}
}

// abort answers with an error, and keeps further handlers from running.
func abort(c *gin.Context, err *api.Error) {
	writeJSON(c, err.ErrorCode, err)
	c.Abort()
}

// writeJSON sends a value as JSON, as writeBody does.
func writeJSON(c *gin.Context, status int, v any) {
	encoders <- struct{}{}
	body, err := encode(v)
	release, fits := bodies.reserveFor(sessionOf(c), int64(len(body)))
	<-encoders

	defer release()
	if err != nil {
		status, body = http.StatusInternalServerError, []byte(`{"error_code":500,"message":"encoding the response failed"}`)
	}
	writeReserved(c, status, "application/json", body, fits)
}

// writeBody sends a body. If the budget for large bodies has no room for it, it sends an error with the status 503 instead.
func writeBody(c *gin.Context, status int, contentType string, body []byte) {
	release, fits := bodies.reserveFor(sessionOf(c), int64(len(body)))
	defer release()
	writeReserved(c, status, contentType, body, fits)
}

func writeReserved(c *gin.Context, status int, contentType string, body []byte, fits bool) {
	if !fits {
		if share, isLimited := bodies.share(sessionOf(c)); isLimited && int64(len(body)) > share {
			writeError(c.Writer, http.StatusForbidden, fmt.Sprintf("the response has more than %d MiB, which only a user "+
				"who may alter the cluster gets: ask for less", share>>20))
			return
		}
		c.Header("Retry-After", "5")
		status, body = http.StatusServiceUnavailable, []byte(`{"error_code":503,"message":"`+busyMessage+`"}`)
	}

	endTurn(c) // a client that reads slowly holds only its part of the budget
	c.Data(status, contentType, body)
}

// writeError sends an error. It is for code that runs before gin, and has no gin.Context.
func writeError(w http.ResponseWriter, status int, message string) {
	body, _ := encode(&api.Error{ErrorCode: status, Message: message}) // can always be encoded
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails if the client is gone
}

// encode encodes a value as Java's Jackson does: without HTML escapes, so that configurations look as their
// users wrote them.
func encode(v any) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// requestContext returns a context for the work that a call asks for. It ends after requestTimeout, or when the client
// is gone.
func requestContext(c *gin.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(c.Request.Context(), requestTimeout)
}

// timed returns a handler that calls handle with the [requestContext].
func timed(handle func(context.Context, *gin.Context) (response, error)) handler {
	return func(c *gin.Context) (response, error) {
		ctx, cancel := requestContext(c)
		defer cancel()
		return handle(ctx, c)
	}
}
