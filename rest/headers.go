package rest

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// Header is a header that the user wants to have in every answer.
type Header struct {
	Name, Value string
	Add         bool // keep other headers of the same name, instead of replacing them

	// If IsDate is set, the value is the time of the answer plus FromNow.
	IsDate  bool
	FromNow time.Duration
}

func setHeaders(w http.ResponseWriter, headers []Header) {
	for _, h := range headers {
		if h.IsDate {
			h.Value = time.Now().Add(h.FromNow).UTC().Format(http.TimeFormat)
		}
		if h.Add {
			w.Header().Add(h.Name, h.Value)
		} else {
			w.Header().Set(h.Name, h.Value)
		}
	}
}

// ParseHeaders parses the value of response.http.headers.config. It is a line of comma separated entries such
// as "set X-Frame-Options: DENY". An entry that contains a comma has to be in quotes. An entry begins with set, add,
// setDate or addDate; a date is given in milliseconds from the time of the answer.
func ParseHeaders(config string) ([]Header, error) {
	if strings.TrimSpace(config) == "" {
		return nil, nil
	}

	reader := csv.NewReader(strings.NewReader(config))
	reader.TrimLeadingSpace = true
	entries, err := reader.Read()
	if err == nil {
		if _, err = reader.Read(); err == nil {
			err = errors.New("it must be one line")
		}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("response.http.headers.config: %w", err)
	}

	var headers []Header
	for _, entry := range entries {
		header, err := parseHeader(entry)
		if err != nil {
			return nil, fmt.Errorf("response.http.headers.config: %w", err)
		}
		headers = append(headers, header)
	}
	return headers, nil
}

func parseHeader(entry string) (Header, error) {
	action, rest, hasAction := strings.Cut(strings.TrimSpace(entry), " ")
	name, value, hasValue := strings.Cut(rest, ":")
	header := Header{
		Name:  strings.TrimSpace(name),
		Value: strings.TrimSpace(value),
		Add:   strings.HasPrefix(action, "add"),
	}
	if !hasAction || !hasValue || !isValidHeader(header) {
		return Header{}, fmt.Errorf(`%q must be like "set X-Frame-Options: DENY"`, entry)
	}

	switch action {
	case "set", "add":
		return header, nil
	case "setDate", "addDate":
		fromNow, err := time.ParseDuration(header.Value + "ms")
		if err != nil {
			return Header{}, fmt.Errorf("%q: a date is a number of milliseconds from now", entry)
		}
		header.Value, header.IsDate, header.FromNow = "", true, fromNow
		return header, nil
	}
	return Header{}, fmt.Errorf("%q must begin with set, add, setDate or addDate", entry)
}

// isValidHeader reports whether a header has only characters that HTTP allows there.
func isValidHeader(h Header) bool {
	isForbiddenInName := func(r rune) bool {
		return r <= ' ' || r >= 0x7f || strings.ContainsRune(`()<>@,;:\"/[]?={}`, r)
	}
	isForbiddenInValue := func(r rune) bool {
		return r < ' ' && r != '\t' || r == 0x7f
	}
	return h.Name != "" &&
		!strings.ContainsFunc(h.Name, isForbiddenInName) &&
		!strings.ContainsFunc(h.Value, isForbiddenInValue)
}
