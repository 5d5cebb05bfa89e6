package broker

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/penstockio/penstock/broker/internal/tierstore"
	"github.com/penstockio/penstock/internal/test/s3policy"
)

func TestStoresAskForTheEncryptionThatTheirBucketDemands(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	var endpoint string
	openers := map[string]func(kind, key string) (tierstore.Store, error){
		"parameter sse": func(kind, key string) (tierstore.Store, error) {
			s, err := OpenStateStore("s3://state/shop?region=us-east-1&endpoint=" + endpoint + "&sse=" + kind + "&sse_key=" + key)
			return s.objects, err
		},
		"broker.tier.s3.sse.type": func(kind, key string) (tierstore.Store, error) {
			return openTierStore("", map[string]string{
				TierURL: "s3://state/tier", tierEndpoint: endpoint, tierRegion: "us-east-1", tierEncryption: kind, tierKMSKey: key,
			})
		},
	}

	for _, c := range []struct{ demandedKind, demandedKey, kind, key, wantError string }{
		{demandedKind: "AES256", kind: "AES256"},
		{demandedKind: "aws:kms", kind: "kms"},
		{demandedKind: "aws:kms", demandedKey: "alias/state", kind: "aws:kms", key: "alias/state"},
		{demandedKind: "aws:kms:dsse", demandedKey: "alias/state", kind: "aws:kms:dsse", key: "alias/state"},
		{demandedKind: "AES256", wantError: "demands server-side encryption"},
		{demandedKind: "aws:kms", demandedKey: "alias/state", kind: "aws:kms", wantError: "kms:GenerateDataKey"},
		{kind: "hunter2", wantError: "must be AES256, aws:kms or aws:kms:dsse"},
		{kind: "AES256", key: "hunter2", wantError: "a key needs the encryption aws:kms"},
	} {
		server := httptest.NewServer(s3policy.DemandEncryption(gofakes3.New(newMockS3(t)).Server(), c.demandedKind, c.demandedKey))
		t.Cleanup(server.Close)
		endpoint = server.URL

		for setting, open := range openers {
			store, err := open(c.kind, c.key)
			if err == nil {
				t.Cleanup(store.Close)
				err = store.Create(t.Context(), "a", [][]byte{{1}})
			}

			isNamed := err != nil && strings.Contains(err.Error(), c.wantError) && strings.Contains(err.Error(), setting)
			if c.wantError == "" && err != nil || c.wantError != "" && (!isNamed || strings.Contains(err.Error(), "hunter2")) {
				t.Errorf("with %s and %+v the error is %v", setting, c, err)
			}
		}
	}
}

func TestOnlyTheFirstRunThatFindsVersioningIsTold(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	var versionID atomic.Value
	store := gofakes3.New(newMockS3(t), gofakes3.WithoutVersioning()).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Amz-Version-Id", versionID.Load().(string))
		store.ServeHTTP(w, r)
	}))
	defer server.Close()

	for i, run := range []struct {
		versionID     string
		isKept, isNew bool
	}{{}, {versionID: "null"}, {versionID: "3sL4kq", isKept: true, isNew: true}, {versionID: "rOWhE0", isKept: true}} {
		versionID.Store(run.versionID)
		s, err := OpenStateStore("s3://state/shop?region=us-east-1&endpoint=" + server.URL)
		if err != nil {
			t.Fatal(err)
		}

		isTold := false
		lease, err := s.Acquire(t.Context(), LeaseOptions{OnVersioned: func() { isTold = true }})
		if err != nil {
			t.Fatal(err)
		}
		folder := t.TempDir()
		err = errors.Join(Download(t.Context(), lease, folder), Upload(t.Context(), lease, folder, slog.New(slog.DiscardHandler)))
		lease.Release()

		if err != nil || isTold != run.isNew || s.KeepsVersions() != run.isKept {
			t.Errorf("run %d is told: %t, finds versioning: %t, and has the error %v", i, isTold, s.KeepsVersions(), err)
		}
	}
}

func newMockS3(t *testing.T) gofakes3.Backend {
	backend := s3mem.New()
	if err := backend.CreateBucket("state"); err != nil {
		t.Fatal(err)
	}
	return backend
}
