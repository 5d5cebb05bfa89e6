package leanhttp

import (
	"bytes"
	"cmp"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/net/http/httpguts"
)

// maxKeptBytes is the size up to which the buffers of a response serve the next one.
const maxKeptBytes = 4 << 10

// response is an http.ResponseWriter that keeps the whole response in memory.
type response struct {
	status  int
	header  http.Header
	body    []byte
	encoded bytes.Buffer

	date       []byte // the value of the header Date
	dateSecond int64  // its Unix time
}

// setByLoop has the headers that say where a response ends.
var setByLoop = map[string]bool{"Content-Length": true, "Transfer-Encoding": true}

func (w *response) reset() {
	if w.header == nil || w.encoded.Cap() > maxKeptBytes {
		*w = response{header: http.Header{}}
	}

	clear(w.header)
	w.encoded.Reset()
	w.status, w.body = 0, w.body[:0]
}

func (w *response) Header() http.Header { return w.header }

func (w *response) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
	}
}

func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if !w.mayHaveBody() {
		return 0, http.ErrBodyNotAllowed
	}
	w.body = append(w.body, p...)
	return len(p), nil
}

func (w *response) mayHaveBody() bool {
	return w.status != http.StatusNoContent && w.status != http.StatusNotModified
}

func (w *response) closesConnection() bool {
	return httpguts.HeaderValuesContainsToken(w.header["Connection"], "close")
}

// encode returns the bytes of the response. They are valid until reset.
func (w *response) encode(now time.Time) []byte {
	out, status := &w.encoded, cmp.Or(w.status, http.StatusOK)
	out.WriteString("HTTP/1.1 ")
	out.Write(strconv.AppendInt(out.AvailableBuffer(), int64(status), 10))
	out.WriteByte(' ')
	out.WriteString(http.StatusText(status))
	out.WriteString("\r\n")

	if len(w.header) > 0 {
		_ = w.header.WriteSubset(out, setByLoop) // a buffer returns no error
	}
	if w.header["Date"] == nil {
		w.writeDate(now)
	}
	if w.mayHaveBody() {
		out.WriteString("Content-Length: ")
		out.Write(strconv.AppendInt(out.AvailableBuffer(), int64(len(w.body)), 10))
		out.WriteString("\r\n")
	}

	out.WriteString("\r\n")
	out.Write(w.body)
	return out.Bytes()
}

func (w *response) writeDate(now time.Time) {
	if second := now.Unix(); second != w.dateSecond {
		w.date, w.dateSecond = now.UTC().AppendFormat(w.date[:0], http.TimeFormat), second
	}

	w.encoded.WriteString("Date: ")
	w.encoded.Write(w.date)
	w.encoded.WriteString("\r\n")
}
