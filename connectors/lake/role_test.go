package lake

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const testRole = "arn:aws:iam::123456789012:role/lake"

// fakeSTS hands out the access keys session1, session2 and so on.
type fakeSTS struct {
	url string

	mu       sync.Mutex
	lifetime time.Duration
	refusal  string   // a code that it answers instead
	requests []string // the form and the signer of each
}

func newFakeSTS(t *testing.T) *fakeSTS {
	s := &fakeSTS{lifetime: time.Hour}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *fakeSTS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const namespace = `xmlns="https://sts.amazonaws.com/doc/2011-06-15/"`
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.refusal != "" || r.ParseForm() != nil {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, `<ErrorResponse %s><Error><Code>%s</Code></Error></ErrorResponse>`, namespace, s.refusal)
		return
	}

	s.requests = append(s.requests, fmt.Sprint(r.PostForm, " by ", signerIn(r.Header)))
	fmt.Fprintf(w, `<AssumeRoleResponse %s><AssumeRoleResult><Credentials><AccessKeyId>session%d</AccessKeyId>
		<SecretAccessKey>s</SecretAccessKey><SessionToken>token</SessionToken><Expiration>%s</Expiration>
		</Credentials></AssumeRoleResult></AssumeRoleResponse>`,
		namespace, len(s.requests), time.Now().Add(s.lifetime).UTC().Format(time.RFC3339))
}

func (s *fakeSTS) set(lifetime time.Duration, refusal string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lifetime, s.refusal = lifetime, refusal
}

func (s *fakeSTS) asked() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

// signerIn returns the access key with which a request is signed.
func signerIn(header http.Header) string {
	_, credential, _ := strings.Cut(header.Get("Authorization"), "Credential=")
	key, _, _ := strings.Cut(credential, "/")
	return key
}

func TestRoleIsAssumedWithTheKeysOfAivenAndConfluent(t *testing.T) {
	for _, prefix := range []string{"aws.sts.role.", "s3.credentials.provider.sts.role."} {
		b, sts := newBucket(t), newFakeSTS(t)
		headersOf := b.recordHeaders()
		h := b.harness(t, "aws.sts.config.endpoint", sts.url, "aws.sts.role.session.duration", "900",
			prefix+"arn", testRole, prefix+"external.id", "outside", prefix+"session.name", "orders")

		h.write(strs(0, 3)...)
		h.commit(true)

		want := "[map[Action:[AssumeRole] DurationSeconds:[900] ExternalId:[outside] RoleArn:[" + testRole +
			"] RoleSessionName:[orders] Version:[2011-06-15]] by key]"
		if got := fmt.Sprint(sts.asked()); got != want {
			t.Errorf("%s: the STS was asked %s", prefix, got)
		}
		if put := headersOf(http.MethodPut); signerIn(put) != "session1" || put.Get("X-Amz-Security-Token") != "token" {
			t.Errorf("%s: the object was put with %v", prefix, put)
		}
	}
}

func TestSessionIsRenewedWithThePresentCredentialsOfTheMachine(t *testing.T) {
	b, sts := newBucket(t), newFakeSTS(t)
	headersOf := b.recordHeaders()
	t.Setenv("AWS_ACCESS_KEY_ID", "old")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	sts.set(-time.Minute, "") // the session is over at once
	h := b.harness(t, "aws.access.key.id", "", "aws.secret.access.key", "",
		"aws.sts.role.arn", testRole, "aws.sts.config.endpoint", sts.url)
	h.write(strs(0, 3)...)

	t.Setenv("AWS_ACCESS_KEY_ID", "new")
	sts.set(time.Hour, "")
	h.commit(true)

	asked := sts.asked()
	if !strings.HasSuffix(asked[0], "by old") || !strings.HasSuffix(asked[len(asked)-1], "by new") {
		t.Errorf("the STS was asked %q", asked)
	}
	if signer := signerIn(headersOf(http.MethodPut)); signer != fmt.Sprint("session", len(asked)) {
		t.Errorf("the object was put by %s, after %d sessions", signer, len(asked))
	}
}

func TestRefusedRoleFailsTheTaskAndABusySTSIsWaitedFor(t *testing.T) {
	b, sts := newBucket(t), newFakeSTS(t)
	settings := b.config("s3.credentials.provider.sts.role.arn", testRole, "aws.sts.config.endpoint", sts.url)
	h := newHarness(t, settings...)

	sts.set(time.Hour, "Throttling")
	busyErr := h.tryWrite(strs(0, 1)...)
	sts.set(time.Hour, "AccessDenied")
	refusedErr := h.tryWrite(strs(0, 1)...)

	if connectapi.KindOf(busyErr) != connectapi.Transient {
		t.Errorf("a busy STS gives %v", busyErr)
	}
	for _, err := range []error{refusedErr, validate(t.Context(), configOf(t, settings...))} {
		wantKeyError(t, err, "s3.credentials.provider.sts.role.arn", testRole, "AccessDenied", "trusts")
	}
}

// wantKeyError checks that an error concerns a key of the configuration, and has some texts.
func wantKeyError(t *testing.T, err error, key string, texts ...string) {
	t.Helper()
	if err == nil || connectapi.AsError(err).Key != key {
		t.Fatalf("got the error %v, want one of the key %s", err, key)
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("%q does not say %q", err, text)
		}
	}
}

func TestWrongKeysOfARoleAreNamed(t *testing.T) {
	check := func(kv ...string) error {
		return validate(t.Context(), configOf(t, append([]string{"location", "s3://bucket", "aws.sts.role.arn", testRole}, kv...)...))
	}

	wantKeyError(t, check("aws.sts.config.endpoint", "sts"), "aws.sts.config.endpoint", "is not http(s)://host:port")
	wantKeyError(t, check("s3.credentials.provider.sts.role.arn", testRole+"-2"), "aws.sts.role.arn", "different roles")
}
