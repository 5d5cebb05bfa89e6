package cloudevent

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
)

const required = `"specversion":"1.0","id":"1","source":"/s","type":"t"`

var validEvents = map[string]string{ // further members, and what is written for them
	`,"subject":null`:                              ``,
	`,"data":null`:                                 `,"datacontenttype":"application/json","data":null`,
	`,"count":5,"data":{"b": 1.0,"a":2}`:           `,"count":"5","datacontenttype":"application/json","data":{"b": 1.0,"a":2}`,
	`,"datacontenttype":"text/xml","data":"<a/>"`:  `,"datacontenttype":"text/xml","data":"<a/>"`,
	`,"subject":"\"ö\" 5%41","data_base64":"/wA="`: `,"subject":"\"ö\" 5%41","data_base64":"/wA="`,
}

func TestEventsSurviveEachBinding(t *testing.T) {
	for given, written := range validEvents {
		e, err := ParseJSON([]byte("{" + required + given + "}"))
		if err != nil {
			t.Fatal(err)
		}

		fromKafka, _, err := ParseRecord(e.Record("t"))
		if got := string(fromKafka.AppendJSON(nil)); err != nil || got != "{"+required+written+"}" {
			t.Errorf("%s became %s, %v", given, got, err)
		}

		header := http.Header{}
		e.SetHeaders(header)
		parsed, _ := ParseRequest(header, e.Data)
		isLost := func(a Attribute) bool { return parsed[0].Get(a.Name) != a.Value }
		if parsed[0].Err != nil || slices.ContainsFunc(e.Attributes, isLost) {
			t.Errorf("%s became %v over HTTP", given, parsed[0])
		}
	}
}

func TestMalformedEventsAreRefused(t *testing.T) {
	for _, more := range []string{
		`,"id":"2"`, `,"Upper":"a"`, `,"ext":{}`, `,"time":"today"`, `,"subject":"\u0000"`, `,"data":1,"data_base64":""`,
		`,"data_base64":"?"`, `,"datacontenttype":"text/plain","data":1`, `,"datacontenttype":"text/json","data_base64":"/wA="`,
		`,"subject":"` + strings.Repeat("x", 20_000) + `"`, `,`,
	} {
		if _, err := ParseJSON([]byte("{" + required + more + "}")); err == nil {
			t.Errorf("%.80s is accepted", more)
		}
	}
}

func TestCompressedBodyIsRefused(t *testing.T) {
	header := http.Header{"Content-Encoding": {"gzip"}}
	New("1", "/s", "t").WithData(TextType, nil).SetHeaders(header)

	if _, err := ParseRequest(header, []byte("\x1f\x8b")); !errors.Is(err, ErrFormat) {
		t.Errorf("the error is %v", err)
	}
}

func FuzzAcceptedEventsAreWrittenAsJSON(f *testing.F) {
	for given := range validEvents {
		f.Add([]byte("{" + required + given + "}"))
	}

	f.Fuzz(func(t *testing.T, text []byte) {
		if e, err := ParseJSON(text); err == nil && (!json.Valid(text) || !json.Valid(e.AppendJSON(nil))) {
			t.Errorf("%q is accepted, and written as %q", text, e.AppendJSON(nil))
		}
	})
}
