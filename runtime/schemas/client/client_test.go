package client

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/runtime/schemas"
)

// The URL of a registry can name a context. Answers then have other subjects than the calls.
func TestRegisterNeedsOneCall(t *testing.T) {
	schema := schemas.Schema{Type: schemas.JSON, Text: `{"type":"string"}`}
	for answer, want := range map[string]schemas.Version{
		`{"id":7}`: {Schema: schema, Subject: "a/b", ID: 7},
		`{"id":7,"version":3,"guid":"g","schemaType":"JSON","schema":"{\"type\":\"string\"}"}`: {
			Schema:  schema,
			Subject: "a/b",
			Version: 3,
			ID:      7,
			GUID:    "g",
		},
	} {
		var calls []string
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			calls = append(calls, r.Method+" "+r.URL.EscapedPath())
			_, _ = io.WriteString(w, answer)
		}))
		defer server.Close()
		client, err := New(Config{URLs: []string{server.URL + "/contexts/.lab"}})
		if err != nil {
			t.Fatal(err)
		}

		got, err := client.Register(t.Context(), "a/b", schema, schemas.RegisterOptions{})
		if err != nil {
			t.Fatal(err)
		}

		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("after the answer %s (-want +got):\n%s", answer, diff)
		}
		if diff := cmp.Diff([]string{"POST /contexts/.lab/subjects/a%2Fb/versions"}, calls); diff != "" {
			t.Errorf("other calls were made (-want +got):\n%s", diff)
		}
	}
}

// TestBusyRegistriesHaveFailedThemselves: a record must wait for them, and is not a bad one.
func TestBusyRegistriesHaveFailedThemselves(t *testing.T) {
	for _, status := range []int{408, 429, 500, 502, 503, 504} {
		for _, body := range []string{``, `<html>`, fmt.Sprintf(`{"error_code":%d,"message":"busy"}`, status)} {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(status)
				_, _ = io.WriteString(w, body)
			}))
			defer server.Close()
			client, err := New(Config{URLs: []string{server.URL}})
			if err != nil {
				t.Fatal(err)
			}
			_, err = client.Register(t.Context(), "a", schemas.Schema{Type: schemas.JSON, Text: `{}`}, schemas.RegisterOptions{})
			if schemas.CodeOf(err) < schemas.StoreFailed {
				t.Errorf("the answer %d %s has become %v with the code %d", status, body, err, schemas.CodeOf(err))
			}
		}
	}
}

func TestAnswersAboveALimitAreRefusedInAllCalls(t *testing.T) {
	long := strings.Repeat("x", schemas.MaxNameSize+1)
	for members, want := range map[string]string{
		`"schema":"` + strings.Repeat(" ", maxAnswerSize) + `"`:                        "is longer than",
		`"schema":"` + strings.Repeat(`,`, schemas.MaxTextSize) + `\""`:                "a schema of more than",
		`"references":[` + strings.Repeat("{},", maxAnswerValues) + `{}]`:              "values",
		`"ruleSet":{"domainRules":[` + strings.Repeat("{},", maxAnswerValues) + `{}]}`: "values",
		`"references":[{"subject":"` + long + `"}]`:                                    "a name of more than",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, `{"id":1,"schema":"{}",`+members+"}")
		}))
		defer server.Close()
		client, err := New(Config{URLs: []string{server.URL}})
		if err != nil {
			t.Fatal(err)
		}

		errs := make([]error, 5)
		_, errs[0] = client.Register(t.Context(), "a", schemas.Schema{}, schemas.RegisterOptions{})
		_, errs[1] = client.Lookup(t.Context(), "a", schemas.Schema{}, false)
		_, errs[2] = client.ByID(t.Context(), 1, "")
		_, errs[3] = client.ByGUID(t.Context(), "g")
		_, errs[4] = client.ByVersion(t.Context(), "a", 1)

		for call, err := range errs {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("call %d with %.30s: got %.200v, want an error with %q", call, members, err, want)
			}
		}
	}
}
