package http

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/connect-api/httpclient"
)

var (
	errEndlessPaging = errors.New("the paging does not end")
	errNoSuchPage    = errors.New("the page is past the last one")
)

// poll is one walk through the pages of a stream.
type poll struct {
	since cursor // at its start; the same for all pages
	page  string // the URL, token, number or offset of the next page; empty for the first of link, url and token
	pages int

	last, highest cursor          // of its records so far
	seen          map[uint64]bool // hashes of its pages, or of what has named them
}

func (s *stream) newPoll() *poll {
	p := &poll{since: s.cursor, seen: map[uint64]bool{}}
	switch {
	case s.Paging.Type != byNumber && s.Paging.Type != byOffset:
	case s.Paging.First != nil:
		p.page = strconv.Itoa(*s.Paging.First)
	case s.Paging.Type == byNumber:
		p.page = "1"
	default:
		p.page = "0"
	}
	return p
}

// request returns the request for the next page.
func (s *stream) request() (r request, err error) {
	valueOf := func(name string) (string, error) {
		if name == "page" {
			return s.poll.page, nil
		}
		return cmp.Or(s.poll.since.text, s.Cursor.Initial), nil
	}

	r = request{method: s.method, header: http.Header{"Accept": {"application/json"}}}
	body, bodyErr := s.body.Fill(valueOf)
	if body != "" {
		r.body, r.header["Content-Type"] = []byte(body), []string{"application/json"}
	}
	for _, h := range s.headers {
		value, _ := h.value.Fill(valueOf) // any value can be escaped
		r.header[h.name] = []string{value}
	}

	r.url, err = s.url.Fill(valueOf)
	switch {
	case s.poll.page == "":
	case s.Paging.Type == byLink, s.Paging.Type == byURL:
		r.url = s.poll.page
	case s.Paging.Parameter != "" && strings.Contains(r.url, "?"):
		r.url += "&" + url.Values{s.Paging.Parameter: {s.poll.page}}.Encode()
	case s.Paging.Parameter != "":
		r.url += "?" + url.Values{s.Paging.Parameter: {s.poll.page}}.Encode()
	}
	return r, errors.Join(err, bodyErr)
}

// page is a response with its records.
type page struct {
	url      string
	response *httpclient.Response
	document gjson.Result
	records  []record
}

// nextPage returns what names the page after one, or "" if that is the last.
func (s *stream) nextPage(p page) (next string, err error) {
	if s.Paging.More.isSet() {
		more := s.Paging.More.in(p.document)
		if !more.IsBool() {
			return "", fmt.Errorf("the response has no boolean at %s (paging.more)", s.Paging.More.text)
		}
		if !more.Bool() {
			return "", nil
		}
	}

	switch s.Paging.Type {
	case byLink:
		return resolve(p.url, p.response.Link("next"))
	case byURL:
		return resolve(p.url, s.Paging.Next.textIn(p.document))
	case byToken:
		return strings.Clone(s.Paging.Next.textIn(p.document)), nil
	case "":
		return "", nil
	}

	number, _ := strconv.Atoi(s.poll.page)
	switch {
	case len(p.records) == 0:
		return "", nil
	case s.Paging.Type == byOffset:
		return strconv.Itoa(number + len(p.records)), nil
	}
	return strconv.Itoa(number + 1), nil
}

// isPastLastPage reports whether a status is how the API ends counted pages. Of 400 only WordPress's counts: others may mean
// that the API refuses to go deeper, and the cursor would pass the remaining records (I3).
func (s *stream) isPastLastPage(r *httpclient.Response) bool {
	isMissing := r.StatusCode == http.StatusNotFound || r.StatusCode == http.StatusRequestedRangeNotSatisfiable ||
		r.StatusCode == http.StatusBadRequest && bytes.Contains(r.Body, []byte("_invalid_page_number"))
	return isMissing && s.poll.pages > 0 && (s.Paging.Type == byNumber || s.Paging.Type == byOffset)
}

// notInQuery matches what a browser would escape in a query. Package url escapes only the path.
var notInQuery = regexp.MustCompile(`[^!-~]|["<>]`)

// resolve returns the URL of a link, which must lead to the same server (I4).
func resolve(current, link string) (string, error) {
	if link == "" {
		return "", nil
	}

	base, _ := url.Parse(current) // it was requested
	next, err := base.Parse(link)
	if err != nil || originOf(next) != originOf(base) {
		return "", errors.New("the link to the next page is not valid, or has another scheme, host or port than url")
	}
	next.User, next.RawQuery = base.User, notInQuery.ReplaceAllStringFunc(next.RawQuery, url.PathEscape)
	return next.String(), nil
}

func originOf(u *url.URL) string {
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	return u.Scheme + " " + strings.ToLower(u.Hostname()) + " " + port
}

// checkProgress returns an error if a page that has a next one shows that the poll goes in a circle.
func (s *stream) checkProgress(p page, next string) error {
	identity := next
	if s.Paging.Type == byNumber || s.Paging.Type == byOffset { // the server may ignore the parameter
		identity = s.Records.in(p.document).Raw
	}

	hash := xxhash.Sum64String(identity)
	if s.poll.seen[hash] {
		return fmt.Errorf("%w: page %d repeats an earlier one, or leads back to it. Check paging in the manifest",
			errEndlessPaging, s.poll.pages+1)
	}
	s.poll.seen[hash] = true
	return nil
}
