package objstore_test

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/penstockio/penstock/internal/objstore"
)

const partSize = 5 << 20

func checkParts(t *testing.T, b objstore.Bucket) {
	ctx, content := t.Context(), make([]byte, 2*partSize+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)

	must(t, b.Put(ctx, "large", objstore.Bytes(content), objstore.PutOptions{Label: "copy", PartSize: partSize}))

	got, _, err := objstore.ReadAll(ctx, b, "large")
	must(t, err)
	if object, err := b.Stat(ctx, "large"); err != nil || object.Label != "copy" || !bytes.Equal(got, content) {
		t.Errorf("the object is %+v, %v; its bytes are the written ones: %v", object, err, bytes.Equal(got, content))
	}
}

// openStandIn returns a bucket in a handler. If refusal returns a status, that is the response in the handler's place.
func openStandIn(t *testing.T, location string, store http.Handler, refusal func(*http.Request) int) objstore.Bucket {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status := refusal(r); status != 0 {
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(status)
			return
		}
		store.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)

	return open(t, location, map[string]string{
		"s3.endpoint":          server.URL,
		"s3.access-key-id":     "id",
		"s3.secret-access-key": "secret",
		"azure.endpoint":       server.URL,
		"azure.account.key":    "c2VjcmV0",
	}, server.Client().Transport)
}

func newS3(t *testing.T) http.Handler {
	backend := s3mem.New()
	must(t, backend.CreateBucket("exports"))
	return gofakes3.New(backend).Server()
}

// blockBlob stands in for one blob of Azure. TestAllStoresKeepTheContract runs the same check against Azurite.
type blockBlob struct {
	mu      sync.Mutex
	blocks  map[string][]byte
	content []byte
	label   string
}

func (b *blockBlob) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const labelHeader = "X-Ms-Meta-Penstock_contents"
	b.mu.Lock()
	defer b.mu.Unlock()

	switch r.URL.Query().Get("comp") {
	case "block":
		b.blocks[r.URL.Query().Get("blockid")], _ = io.ReadAll(r.Body)
		w.WriteHeader(http.StatusCreated)
	case "blocklist":
		var list struct{ Latest []string }
		_ = xml.NewDecoder(r.Body).Decode(&list)
		for _, id := range list.Latest {
			b.content = append(b.content, b.blocks[id]...)
		}
		b.label = r.Header.Get(labelHeader)
		w.WriteHeader(http.StatusCreated)
	default:
		w.Header().Set(labelHeader, b.label)
		w.Header().Set("Content-Length", strconv.Itoa(len(b.content)))
		_, _ = w.Write(b.content)
	}
}

func TestAnObjectThatExceedsARequestIsUploadedInParts(t *testing.T) {
	refuseLarge := func(r *http.Request) int {
		if r.ContentLength > partSize {
			return http.StatusRequestEntityTooLarge
		}
		return 0
	}

	checkParts(t, openStandIn(t, "s3://exports", newS3(t), refuseLarge))
	checkParts(t, openStandIn(t, "abfss://exports@account.dfs.core.windows.net", &blockBlob{blocks: map[string][]byte{}}, refuseLarge))
}

func TestAStoreThatDeniesPartsGetsOneRequest(t *testing.T) {
	checkParts(t, openStandIn(t, "s3://exports", newS3(t), func(r *http.Request) int {
		if r.URL.Query().Has("partNumber") {
			return http.StatusForbidden
		}
		return 0
	}))
}

func TestAFailedUploadLeavesTheOldObjectAndNoParts(t *testing.T) {
	for _, isCancelled := range []bool{false, true} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		store := newS3(t)
		b := openStandIn(t, "s3://exports", store, func(r *http.Request) int {
			if r.URL.Query().Get("partNumber") != "2" {
				return 0
			}
			if isCancelled {
				cancel()
			}
			return http.StatusBadRequest
		})
		must(t, put(t, b, "large", "old", objstore.PutOptions{}))

		err := b.Put(ctx, "large", objstore.Bytes(make([]byte, partSize+1)), objstore.PutOptions{PartSize: partSize})

		uploads := httptest.NewRecorder()
		store.ServeHTTP(uploads, httptest.NewRequest(http.MethodGet, "/exports?uploads", nil))
		got, _, _ := objstore.ReadAll(t.Context(), b, "large")
		if err == nil || string(got) != "old" || strings.Contains(uploads.Body.String(), "large") {
			t.Errorf("the upload returns %v, and leaves %d bytes and these uploads: %s", err, len(got), uploads.Body)
		}
	}
}

func TestPartsGrowSoThatS3TakesTheirNumber(t *testing.T) {
	const size = 1<<40 + 1
	parts := objstore.PutOptions{PartSize: partSize}.Parts(io.NewSectionReader(nil, 0, size))

	var sum int64
	for _, part := range parts {
		sum += part.Size()
	}
	if len(parts) > 10_000 || sum != size {
		t.Errorf("%d parts have %d bytes, want %d bytes", len(parts), sum, int64(size))
	}
}
