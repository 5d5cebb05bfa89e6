package accesscontrol

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/rest/api"
)

func TestRequestCommandsSendExactChanges(t *testing.T) {
	summaries := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var asked api.Request
		json.NewDecoder(r.Body).Decode(&asked)
		summaries <- asked.Summary()
		json.NewEncoder(w).Encode(asked)
	}))
	defer server.Close()

	for line, want := range map[string]string{
		"topic sale --partitions 3":    "create topic sale with 3 partition(s)",
		"partitions sale 6":            "grow topic sale to 6 partitions",
		"access group:a:b read delete": "allow read, delete on group a:b",
		"access topic:a read,write":    "allow read, write on topic a",
		"offsets g a:0=12 b:1=0":       "reset group g to a:0=12 b:1=0",
		"offsets g a:0=latest":         "is not TOPIC:PARTITION=OFFSET",
		"access cluster alter":         "neither topic:NAME nor group:NAME",
	} {
		root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
		root.AddCommand(Commands()...)
		root.SetOut(io.Discard)
		root.SetArgs(strings.Fields("request " + line + " --reason why --url " + server.URL))

		err := root.ExecuteContext(t.Context())

		got := fmt.Sprint(err)
		if err == nil {
			got = <-summaries
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
