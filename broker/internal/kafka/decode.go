package kafka

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxClientID is how many bytes of a client's id are kept. The id is shown in logs and descriptions of groups.
const maxClientID = 1024

// requestHeader is what precedes the body of a request.
type requestHeader struct {
	key           kmsg.Key
	version       int16
	correlationID int32
	clientID      string
}

// decodedRequest is a request as it was received.
type decodedRequest struct {
	requestHeader
	api  *servedAPI
	body kmsg.Request // nil if isTooNew

	// isTooNew is set for an ApiVersions whose version is not supported. Its response says so and lists the versions
	// that are supported (KIP-511). For any other request with an unsupported version, decodeRequest returns an error.
	isTooNew bool
}

// decodeRequest decodes a request. Before that, it calls reserve if the request takes more memory than its size
// suggests. After an error, the result has as much of the header as could be read.
func decodeRequest(data []byte, reserve func(n int64) error) (decodedRequest, error) {
	var r decodedRequest
	b := kbin.Reader{Src: data}
	r.key = kmsg.Key(b.Int16())
	r.version = b.Int16()
	r.correlationID = b.Int32()
	if id := b.NullableString(); id != nil {
		if r.clientID = *id; len(*id) > maxClientID {
			r.clientID = strings.Clone((*id)[:maxClientID]) // or whoever keeps it would keep all of it
		}
	}
	if !b.Ok() {
		return r, errors.New("reading a request: its header is cut short")
	}

	if r.api = findAPI(r.key); r.api == nil {
		return r, fmt.Errorf("reading a request: key %d is not served", r.key)
	}
	if r.version < r.api.minVersion || r.version > r.api.maxVersion {
		if r.key == kmsg.ApiVersions {
			r.isTooNew = true
			return r, nil
		}
		return r, fmt.Errorf("reading a request: %s version %d is not served, only %d to %d",
			r.key.Name(), r.version, r.api.minVersion, r.api.maxVersion)
	}

	r.body = kmsg.RequestForKey(int16(r.key))
	r.body.SetVersion(r.version)
	if r.body.IsFlexible() {
		kmsg.SkipTags(&b)
		if !b.Ok() {
			return r, fmt.Errorf("reading a request: the header of %s is cut short", r.key.Name())
		}
	}

	if err := r.reserveForContents(b.Src, len(data), reserve); err != nil {
		return r, err
	}
	if err := r.body.ReadFrom(b.Src); err != nil {
		return r, fmt.Errorf("reading a request: %s version %d: %w", r.key.Name(), r.version, err)
	}
	return r, nil
}

// reserveForContents reserves the memory that the elements and tagged fields in the body of a request take. size is
// that of the whole request.
func (r *decodedRequest) reserveForContents(body []byte, size int, reserve func(n int64) error) error {
	var further int64
	contents, err := r.api.layouts()[r.version].scan(body)
	if err == nil {
		further, err = estimateFurtherMemory(r.key, size, contents)
	}
	if err != nil {
		return fmt.Errorf("reading a request: %s version %d: %w", r.key.Name(), r.version, err)
	}

	if further == 0 {
		return nil
	}
	return reserve(further)
}
