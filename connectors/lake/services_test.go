package lake

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/cloud"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
)

// The buckets in this file stand in for cloud services.

func TestFileIsNotReplacedInAStoreThatIgnoresTheCondition(t *testing.T) {
	b := newBucket(t)
	b.set(func(_ http.ResponseWriter, r *http.Request) bool {
		r.Header.Del("If-None-Match") // as Google Cloud Storage does
		return false
	})
	stale, current := b.harness(t), b.harness(t)
	stale.write(strs(0, 5)...)
	current.write(strs(0, 8)...)

	current.commit(true)
	stale.commit(true)

	checkAllOnceAtLeast(t, b.download(t, current), 8)
}

func TestConditionKeepsAFileThatComesAfterTheLookUp(t *testing.T) {
	b := newBucket(t)
	stale, current := b.harness(t), b.harness(t)
	stale.write(strs(0, 5)...)
	current.write(strs(0, 8)...)
	current.commit(true)
	var hasLookedUp atomic.Bool
	b.set(func(w http.ResponseWriter, r *http.Request) bool {
		isLookUp := r.Method == http.MethodHead && !hasLookedUp.Swap(true)
		if isLookUp {
			w.WriteHeader(http.StatusNotFound)
		}
		return isLookUp
	})

	stale.commit(true)

	checkAllOnceAtLeast(t, b.download(t, current), 8)
}

func TestValidationWarnsOfGoogleCloudStorage(t *testing.T) {
	for isConditional, wantsWarning := range map[string]bool{"true": true, "false": false} {
		c := config.Of(configOf(t, "location", "s3://b", "store.url", "https://storage.googleapis.com",
			"enable.conditional.writes", isConditional))
		s, err := newSetup(c, time.Now) // which connects to nothing
		if err != nil {
			t.Fatal(err)
		}

		err = warnOfIdleKeys(c, s.formats, connectapi.RecordShape{})

		if strings.Contains(fmt.Sprint(err), "ignores the condition") != wantsWarning {
			t.Errorf("with enable.conditional.writes=%s: got %v", isConditional, err)
		}
	}
}

func TestBucketWithObjectLockGetsChecksums(t *testing.T) {
	b := newBucket(t)
	var refusals atomic.Int32
	b.set(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut || r.Header.Get("Content-Md5") != "" {
			return false
		}
		refusals.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, "<Error><Code>InvalidRequest</Code><Message>Content-MD5 OR x-amz-checksum- HTTP header is "+
			"required for Put Object requests with Object Lock parameters</Message></Error>")
		return true
	})
	h := b.harness(t, "flush.size", "2")

	h.write(strs(0, 6)...)
	h.commit(true)

	checkStrs(t, b.download(t, h), 6)
	if refusals.Load() != 1 {
		t.Errorf("%d uploads were refused, want only the first", refusals.Load())
	}
}

// withoutKeys returns a configuration without keys, on a machine that has no credentials.
func (b *bucket) withoutKeys(t *testing.T) []string {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "none"))
	for _, name := range []string{
		"ACCESS_KEY_ID", "ACCESS_KEY", "WEB_IDENTITY_TOKEN_FILE", "CONTAINER_CREDENTIALS_RELATIVE_URI", "CONTAINER_CREDENTIALS_FULL_URI",
	} {
		t.Setenv("AWS_"+name, "")
	}
	return []string{"location", "s3://lake-bucket/raw", "store.url", b.url, "s3.region", "eu-central-1"}
}

func TestFailingRoleOfTheMachineMakesNoAnonymousRequests(t *testing.T) {
	b := newBucket(t)
	settings := b.withoutKeys(t)
	var isUp atomic.Bool
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !isUp.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, `{"AccessKeyId":"id","SecretAccessKey":"secret","Token":"t","Expiration":"2100-01-01T00:00:00Z"}`)
	}))
	defer agent.Close()
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", agent.URL)
	b.set(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Header.Get("Authorization") == "" {
			t.Errorf("%s %s is anonymous", r.Method, r.URL)
		}
		return false
	})
	store := newHarness(t, settings...).task.store

	err := store.List(t.Context(), "", "", func(string) {})
	if connectapi.KindOf(err) != connectapi.Transient || !strings.Contains(err.Error(), "getting the machine's AWS credentials") {
		t.Fatalf("got %v, want the error of the role, to be retried", err)
	}

	isUp.Store(true)
	if err := store.List(t.Context(), "", "", func(string) {}); err != nil {
		t.Error(err)
	}
}

func TestRequestsWithoutAnyCredentialsAreAnonymousAndARefusalSaysSo(t *testing.T) {
	b := newBucket(t)
	cfg := configOf(t, b.withoutKeys(t)...)
	if err := validate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}

	b.set(func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusForbidden)
		return true
	})

	if err := validate(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), "was anonymous") {
		t.Errorf("got %v", err)
	}
}

// hostRecorder refuses all requests without sending them, and keeps the host of the last.
type hostRecorder struct{ host string }

func (h *hostRecorder) RoundTrip(r *http.Request) (*http.Response, error) {
	h.host = r.URL.Host
	return &http.Response{StatusCode: http.StatusForbidden, Body: http.NoBody, Request: r}, nil
}

func TestDualStackCanBeTurnedOff(t *testing.T) {
	for value, want := range map[string]string{
		"true":  "lake-bucket.s3.dualstack.eu-central-1.amazonaws.com",
		"false": "lake-bucket.s3.eu-central-1.amazonaws.com",
	} {
		opened, err := openStore(config.Of(configOf(t, "location", "s3://lake-bucket", "s3.region", "eu-central-1",
			"aws.access.key.id", "key", "aws.secret.access.key", "secret", "s3.dualstack.enabled", value)))
		if err != nil {
			t.Fatal(err)
		}
		recorder := &hostRecorder{}
		opened.(*cloud.Store).Stalls.Next = recorder

		_ = opened.List(t.Context(), "", "", func(string) {})

		if recorder.host != want {
			t.Errorf("with s3.dualstack.enabled=%s the host is %s, want %s", value, recorder.host, want)
		}
	}
}
