package leanhttp

import (
	"bufio"
	"bytes"
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// The limits of a request in the loop. With larger ones, the work of net/http hardly counts.
const (
	maxHeadBytes = 4 << 10
	maxBodyBytes = 12 << 10
	maxFields    = 100
)

// isRepeatable reports whether the loop could serve a request that net/http has parsed, and further ones like it.
func isRepeatable(r *http.Request) bool {
	isPost := r.Method == http.MethodPost && r.Proto == "HTTP/1.1" && strings.HasPrefix(r.RequestURI, "/")
	hasSmallBody := r.Header["Content-Length"] != nil && len(r.TransferEncoding) == 0 && r.ContentLength <= maxBodyBytes
	if !isPost || !hasSmallBody || len(r.Header) >= maxFields {
		return false
	}

	size := len("POST  HTTP/1.1\r\nHost: \r\n\r\n") + len(r.RequestURI) + len(r.Host)
	for key, values := range r.Header {
		if len(values) != 1 || !isPlain(key, values[0]) {
			return false
		}
		size += len(key) + len(": \r\n") + len(values[0])
	}
	return size <= maxHeadBytes
}

// isPlain reports whether a header field asks nothing of the server that only net/http does.
func isPlain(key, value string) bool {
	switch key {
	case "Connection":
		return value == "keep-alive" || value == "Keep-Alive"
	case "Transfer-Encoding", "Trailer", "Expect", "Upgrade", "Pragma":
		return false
	}
	return true
}

// parser reads the requests that repeat the first of a loop: they have its request line and its Host, and nothing in them
// is open to interpretation (I1). It uses the same memory for each.
type parser struct {
	first       http.Request
	firstURL    url.URL
	requestLine string

	request http.Request
	url     url.URL
	header  http.Header
	fields  []field // of the last request; the next one mostly has the same names
}

type field struct {
	name, key string // as it was sent, and canonical
	values    [1]string
}

func newParser(first *http.Request) *parser {
	return &parser{
		first:       *first,
		firstURL:    *first.URL,
		requestLine: "POST " + first.RequestURI + " HTTP/1.1\r\n",
		header:      http.Header{},
	}
}

// read returns the next request without its body. It is valid until the next call. After errNotForLoop, nothing was
// consumed (I2).
func (p *parser) read(in *bufio.Reader) (*http.Request, error) {
	head, err := p.peekHead(in)
	if err != nil {
		return nil, err
	}

	p.request, p.url = p.first, p.firstURL
	p.request.URL, p.request.Header = &p.url, p.header
	if !p.parseFields(string(head[len(p.requestLine):])) || !p.parseFraming() {
		return nil, errNotForLoop
	}

	_, _ = in.Discard(len(head)) // they are there
	return &p.request, nil
}

// peekHead waits for the request line and the headers, and returns them with the empty line at their end. It gives up as
// soon as it sees another request line, or a line that does not end with CR LF.
func (p *parser) peekHead(in *bufio.Reader) ([]byte, error) {
	for end, wanted := 0, 1; wanted <= maxHeadBytes; {
		if _, err := in.Peek(wanted); err != nil {
			return nil, err
		}
		arrived, _ := in.Peek(min(in.Buffered(), maxHeadBytes)) // they are there
		if n := min(len(arrived), len(p.requestLine)); string(arrived[:n]) != p.requestLine[:n] {
			return nil, errNotForLoop
		}

		for length := lineLength(arrived[end:]); length > 0; length = lineLength(arrived[end:]) {
			if end += length; arrived[end-2] != '\r' {
				return nil, errNotForLoop
			}
			if length == len("\r\n") {
				return arrived[:end], nil
			}
		}
		wanted = len(arrived) + 1
	}
	return nil, errNotForLoop
}

// lineLength returns the length of the first line with its LF, or 0 if it is not complete.
func lineLength(text []byte) int { return bytes.IndexByte(text, '\n') + 1 }

// parseFields sets the header from the lines after the request line. It reports whether each is a valid field, and has a
// name of its own.
func (p *parser) parseFields(lines string) bool {
	clear(p.header)
	for i := 0; lines != "\r\n"; i++ {
		end := strings.IndexByte(lines, '\n')
		name, value, hasColon := strings.Cut(lines[:end-1], ":")
		lines = lines[end+1:]
		if !hasColon || i == maxFields || !httpguts.ValidHeaderFieldValue(value) {
			return false
		}

		if i == len(p.fields) {
			p.fields = append(p.fields, field{})
		}
		f := &p.fields[i]
		if name != f.name || name == "" {
			if !httpguts.ValidHeaderFieldName(name) {
				return false
			}
			f.name = strings.Clone(name) // or it would keep this head in memory
			f.key = textproto.CanonicalMIMEHeaderKey(f.name)
		}

		f.values[0] = textproto.TrimString(value)
		if p.header[f.key] = f.values[:]; len(p.header) != i+1 {
			return false
		}
	}
	return true
}

// parseFraming sets the length of the body. It reports whether that is small, the Host is the same, and all else is plain.
func (p *parser) parseFraming() bool {
	hasHost, hasLength := false, false
	for _, f := range p.fields[:len(p.header)] {
		switch value := f.values[0]; f.key {
		case "Host":
			hasHost = value == p.first.Host
		case "Content-Length":
			length, err := strconv.ParseUint(value, 10, 16)
			p.request.ContentLength, hasLength = int64(length), err == nil && length <= maxBodyBytes
		default:
			if !isPlain(f.key, value) {
				return false
			}
		}
	}

	delete(p.header, "Host") // as net/http does
	return hasHost && hasLength
}
