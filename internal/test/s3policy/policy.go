// Package s3policy gives a mock of S3 the policies of a bucket.
package s3policy

import (
	"io"
	"net/http"
)

// DemandEncryption returns a store that denies each upload which does not ask for a kind of server-side encryption, and
// for a KMS key unless that is empty.
func DemandEncryption(store http.Handler, kind, kmsKey string) http.Handler {
	const header = "X-Amz-Server-Side-Encryption"
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		beginsUpload := r.Method == http.MethodPut && !query.Has("uploadId") || r.Method == http.MethodPost && query.Has("uploads")
		if !beginsUpload || r.Header.Get(header) == kind && r.Header.Get(header+"-Aws-Kms-Key-Id") == kmsKey {
			store.ServeHTTP(w, r)
			return
		}

		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>")
	})
}
