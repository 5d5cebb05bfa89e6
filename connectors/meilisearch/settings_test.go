package meilisearch

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tabletarget"
)

// The Meilisearch of the other tests has no embedders yet, so a stand-in masks a key as later versions do.
func TestSwapNeverWritesTheMaskedKeyOfAnEmbedder(t *testing.T) {
	const settings = `{"embedders":{"local":{"source":"ollama"},"text":{"apiKey":%q,"source":"rest"}}}`
	writes := make(chan string, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			body, _ := io.ReadAll(r.Body)
			writes <- strings.TrimSpace(string(body))
		} else if strings.HasSuffix(r.URL.Path, "/settings") {
			fmt.Fprintf(w, settings, "skXXXX...")
			return
		}
		fmt.Fprint(w, `{"taskUid":1,"status":"succeeded"}`)
	}))
	defer server.Close()
	swapWith := func(keys connectapi.Password) error {
		opened, err := open(t.Context(), Config{URL: server.URL, EmbedderKeys: keys})
		must(t, err)
		defer opened.Close()
		return opened.(target).Swap(t.Context(), tabletarget.Table{Name: "penstock_new_notes"}, notes.Name)
	}

	for _, keys := range []connectapi.Password{"", "text=another-secret"} {
		err := swapWith(keys)
		if _, isBlocked := errors.AsType[*replica.BlockedError](err); !isBlocked || len(writes) > 0 {
			t.Fatalf("without the right key, the swap returns %v after %d writes", err, len(writes))
		}
	}

	must(t, swapWith("text=another-secret, notes/text=sk-the-secret=="))
	if got, want := <-writes, fmt.Sprintf(settings, "sk-the-secret=="); got != want {
		t.Errorf("the new index gets %s, want %s", got, want)
	}
}
