package objects

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/objstore"
)

//tier:slowrace Compiling this module a second time takes minutes.

func TestTheRegionOfABucketInAmazonS3IsFound(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "none"))
	for _, name := range strings.Fields("REGION DEFAULT_REGION PROFILE S3_ENDPOINT ENDPOINT_URL ENDPOINT_URL_S3") {
		t.Setenv("AWS_"+name, "")
	}
	store := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Query().Has("location"):
			fmt.Fprint(w, "<LocationConstraint>eu-west-3</LocationConstraint>")
		case strings.Contains(r.Header.Get("Authorization"), "/eu-west-3/s3/"):
			w.WriteHeader(http.StatusNoContent)
		default:
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-3</Region></Error>")
		}
	}))
	defer store.Close()

	// Every connection goes to the stand-in, whatever its host name is.
	clients := NewClients("")
	defer clients.Close()
	clients.transport = &http.Transport{DialTLSContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		dialer := tls.Dialer{Config: store.Client().Transport.(*http.Transport).TLSClientConfig}
		return dialer.DialContext(ctx, "tcp", store.Listener.Addr().String())
	}}

	keys := Properties{"s3.access-key-id": "id", "s3.secret-access-key": "secret"}
	bucket, err := clients.Open(t.Context(), objstore.Location{Cloud: objstore.S3, Bucket: "lake"}, keys)
	if err == nil {
		err = bucket.Remove(t.Context(), "file")
	}

	if err != nil {
		t.Error(err)
	}
}
