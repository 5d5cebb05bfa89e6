package client

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

func TestAWorkerTakesAPasswordThatWasStoredWithItsByteOrderMark(t *testing.T) {
	file := textfiletest.Files(t, "password", "abc\n")["UTF-8 with BOM"]
	for stored, want := range map[string][]int{"abc": {200, 200}, "\uFEFFabc": {401, 200, 200}, "other": {401, 401, 401, 401}} {
		statuses := make(chan int, 10)
		worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			status := http.StatusOK
			if _, password, _ := r.BasicAuth(); password != stored {
				status = http.StatusUnauthorized
			}
			statuses <- status
			w.WriteHeader(status)
		}))
		transport, err := newWorkerTransport(Target{User: "ann", PasswordFile: file})
		if err != nil {
			t.Fatal(err)
		}

		for range 2 {
			response, err := (&http.Client{Transport: transport}).Post(worker.URL, "text/plain", strings.NewReader("body"))
			if err != nil {
				t.Fatal(err)
			}
			_ = response.Body.Close()
		}

		worker.Close()
		var got []int
		for len(statuses) > 0 {
			got = append(got, <-statuses)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", stored, got, want)
		}
	}
}
