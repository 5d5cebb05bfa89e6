package leangrpc

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const contentType = "application/grpc"

// request is what a client's header block says.
type request struct {
	id         uint32
	isComplete bool // no data follows
	size       int  // as HTTP/2 counts it

	httpMethod, path, contentType, timeout string
	metadata                               []string // in the order of Config.MetadataKeys
}

// headerFragment is a HEADERS or a CONTINUATION frame.
type headerFragment interface {
	HeaderBlockFragment() []byte
	HeadersEnded() bool
}

// headerReader decodes the header blocks of a connection.
type headerReader struct {
	config     *Config
	decoder    *hpack.Decoder
	blockBytes int
	request    request
}

func (h *headerReader) init(config *Config) {
	h.config = config
	h.decoder = hpack.NewDecoder(headerTableSize, h.add)
}

// read decodes a part of a header block. After the last one h.request is complete.
func (h *headerReader) read(f headerFragment) error {
	if first, ok := f.(*http2.HeadersFrame); ok {
		h.blockBytes = 0
		h.request = request{id: first.StreamID, isComplete: first.StreamEnded()}
		h.request.metadata = make([]string, len(h.config.MetadataKeys))
	}

	// A block that is too large has to be decoded all the same, since it changes the table. Empty frames count too.
	const frameHeaderBytes = 9
	if h.blockBytes += frameHeaderBytes + len(f.HeaderBlockFragment()); h.blockBytes > 8*h.config.MaxMetadataBytes {
		return violation(http2.ErrCodeEnhanceYourCalm, "a header block is far too large")
	}

	_, err := h.decoder.Write(f.HeaderBlockFragment())
	if err == nil && f.HeadersEnded() {
		err = h.decoder.Close()
	}
	if err != nil {
		return violation(http2.ErrCodeCompression, "a header block can't be decoded")
	}
	return nil
}

func (h *headerReader) add(field hpack.HeaderField) {
	r := &h.request
	r.size += int(field.Size())

	switch field.Name {
	case ":method":
		r.httpMethod = field.Value
	case ":path":
		r.path = field.Value
	case "content-type":
		r.contentType = field.Value
	case "grpc-timeout":
		r.timeout = field.Value
	default:
		if i := slices.Index(h.config.MetadataKeys, field.Name); i >= 0 && r.metadata[i] == "" {
			r.metadata[i] = field.Value
		}
	}
}

// check returns the statuses of HTTP and gRPC for a request that no handler gets. Otherwise the second is nil.
func (r *request) check(config *Config) (int, *status.Status) {
	subtype, isGRPC := strings.CutPrefix(r.contentType, contentType)
	_, hasValidTimeout := parseTimeout(r.timeout)

	switch {
	case r.size > config.MaxMetadataBytes:
		return http.StatusOK, status.Newf(codes.ResourceExhausted, "the metadata has more than %d bytes", config.MaxMetadataBytes)
	case !isGRPC || subtype != "" && subtype[0] != '+' && subtype[0] != ';':
		return http.StatusUnsupportedMediaType, status.New(codes.InvalidArgument, "the content type must be "+contentType)
	case r.httpMethod != http.MethodPost:
		return http.StatusMethodNotAllowed, status.New(codes.Internal, "the method must be POST")
	case r.timeout != "" && !hasValidTimeout:
		return http.StatusBadRequest, status.New(codes.Internal, "grpc-timeout must be up to 8 digits and one of H, M, S, m, u and n")
	}
	return http.StatusOK, nil
}

// parseTimeout returns the duration in the field grpc-timeout, and whether that is valid.
func parseTimeout(text string) (time.Duration, bool) {
	const units, maxDigits = "HMSmun", 8
	durations := [...]time.Duration{time.Hour, time.Minute, time.Second, time.Millisecond, time.Microsecond, time.Nanosecond}

	digits := len(text) - 1
	if digits < 1 || digits > maxDigits {
		return 0, false
	}
	count, err := strconv.ParseUint(text[:digits], 10, 32)
	unit := strings.IndexByte(units, text[digits])
	if err != nil || unit < 0 {
		return 0, false
	}
	return min(time.Duration(count), math.MaxInt64/durations[unit]) * durations[unit], true
}

// writeHeaders writes a header block. With an HTTP status it begins a response, and with a gRPC status it ends one. The
// caller holds c.mu.
func (c *Conn) writeHeaders(id uint32, httpStatus int, end *status.Status) {
	add := func(name, value string) { _ = c.encoder.WriteField(hpack.HeaderField{Name: name, Value: value}) }

	c.block.Reset()
	if httpStatus != 0 {
		add(":status", strconv.Itoa(httpStatus))
		add("content-type", contentType)
	}
	if end != nil {
		add("grpc-status", strconv.Itoa(int(end.Code())))
		if text := end.Message(); text != "" {
			add("grpc-message", encodeMessage(text))
		}
	}

	_ = c.out.WriteHeaders(http2.HeadersFrameParam{
		StreamID:      id,
		BlockFragment: c.block.Bytes(),
		EndHeaders:    true,
		EndStream:     end != nil,
	})
}

// encodeMessage returns a text as the value of grpc-message. It cuts long ones, so that the block fits into one frame.
func encodeMessage(text string) string {
	const maxBytes, hexDigits = 2 << 10, "0123456789ABCDEF"

	var encoded []byte
	for _, b := range []byte(strings.TrimSpace(strings.ToValidUTF8(text[:min(len(text), maxBytes)], ""))) {
		if b < ' ' || b > '~' || b == '%' {
			encoded = append(encoded, '%', hexDigits[b>>4], hexDigits[b&15])
		} else {
			encoded = append(encoded, b)
		}
	}
	return string(encoded)
}
