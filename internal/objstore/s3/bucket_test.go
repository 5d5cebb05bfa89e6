package s3

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/objstore"
)

// Signing a URL sends no request.
func TestDualStackCanBeTurnedOff(t *testing.T) {
	for usesDualStack, want := range map[bool]string{
		true:  "history.s3.dualstack.eu-central-1.amazonaws.com",
		false: "history.s3.eu-central-1.amazonaws.com",
	} {
		b, err := New("history", Options{Region: "eu-central-1", AccessKey: "key", SecretKey: "secret", UsesDualStack: usesDualStack})
		if err != nil {
			t.Fatal(err)
		}

		u, err := b.client.PresignedGetObject(t.Context(), "history", "object", time.Minute, nil)

		if err != nil || u.Host != want {
			t.Errorf("the URL is %v, %v; want the host %s", u, err, want)
		}
	}
}

func TestAServerThatDoesNotCheckTheCRCGetsAnMD5(t *testing.T) {
	for _, refusesCRC := range []bool{false, true} {
		hadMD5 := make(chan bool, 3)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			hadMD5 <- r.Header.Get("Content-Md5") != ""
			if refusesCRC && r.Header.Get("X-Amz-Checksum-Crc32c") != "" {
				w.WriteHeader(http.StatusNotImplemented)
				_, _ = io.WriteString(w, "<Error><Code>NotImplemented</Code></Error>")
			}
		}))
		t.Cleanup(server.Close)
		b, err := New("history", Options{
			Endpoint:       server.URL,
			Region:         "north",
			AccessKey:      "id",
			SecretKey:      "secret",
			SendsChecksums: true,
			Transport:      server.Client().Transport,
		})
		if err != nil {
			t.Fatal(err)
		}
		put := func(name string) error {
			return b.Put(t.Context(), name, objstore.Bytes([]byte{1}), objstore.PutOptions{IsNew: true})
		}

		if err := errors.Join(put("a"), put("b")); err != nil {
			t.Fatal(err)
		}
		if got := []bool{<-hadMD5, <-hadMD5}; !slices.Equal(got, []bool{false, true}) {
			t.Errorf("refusing the CRC: %v; the uploads had an MD5: %v", refusesCRC, got)
		}
	}
}
