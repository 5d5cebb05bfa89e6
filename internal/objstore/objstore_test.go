package objstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/azure"
	"github.com/penstockio/penstock/internal/objstore/gcs"
	"github.com/penstockio/penstock/internal/objstore/s3"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:norace The clients are those of libraries, which take long to compile a second time.

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s returns %v, want %v", what, got, want)
	}
}

func open(t *testing.T, location string, settings map[string]string, transport http.RoundTripper) (b objstore.Bucket) {
	t.Helper()
	l, err := objstore.ParseLocation(location)
	must(t, err)

	switch l.Cloud {
	case objstore.S3:
		b, err = s3.New(l.Bucket, s3.Options{
			Endpoint:       settings["s3.endpoint"],
			Region:         "us-east-1",
			AccessKey:      settings["s3.access-key-id"],
			SecretKey:      settings["s3.secret-access-key"],
			Attempts:       3,
			SendsChecksums: true,
			Transport:      transport,
		})
	case objstore.GCS:
		b, err = gcs.New(l.Bucket, gcs.Options{Endpoint: settings["gcs.endpoint"], IsAnonymous: true, Transport: transport})
	case objstore.Azure:
		b, err = azure.New(l, azure.Options{
			Endpoint:   settings["azure.endpoint"],
			AccountKey: settings["azure.account.key"],
			SASToken:   settings["azure.sas.token"],
			Transport:  transport,
		})
	}
	must(t, err)
	return b
}

func put(t *testing.T, b objstore.Bucket, name, content string, o objstore.PutOptions) error {
	return b.Put(t.Context(), name, objstore.Bytes([]byte(content)), o)
}

func namesIn(t *testing.T, b objstore.Bucket, q objstore.Query) string {
	t.Helper()
	var names []string
	for object, err := range b.List(t.Context(), q) {
		must(t, err)
		names = append(names, object.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// faults is a transport that replaces the responses to some requests.
type faults struct {
	next         http.RoundTripper
	left, status atomic.Int32
	isDelivered  atomic.Bool // the store still gets the request
}

func (f *faults) set(count, status int32, isDelivered bool) {
	f.left.Store(count)
	f.status.Store(status)
	f.isDelivered.Store(isDelivered)
}

func (f *faults) RoundTrip(r *http.Request) (*http.Response, error) {
	if f.left.Add(-1) < 0 {
		return f.next.RoundTrip(r)
	}

	if f.isDelivered.Load() {
		if response, err := f.next.RoundTrip(r); err == nil {
			_ = response.Body.Close()
		}
	} else if r.Body != nil {
		_ = r.Body.Close()
	}
	return &http.Response{StatusCode: int(f.status.Load()), Header: http.Header{}, Body: http.NoBody, Request: r}, nil
}

func TestAllStoresKeepTheContract(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.ForEachObjectStore(t, func(t *testing.T, store testenv.ObjectStore) {
		transport := objstore.NewTransport()
		defer transport.CloseIdleConnections()
		network := &faults{next: transport}
		b := open(t, store.Location, store.Settings, network)

		t.Run("reads", func(t *testing.T) { checkReads(t, b) })
		t.Run("conditional writes", func(t *testing.T) { checkConditions(t, b) })
		t.Run("paged listings", func(t *testing.T) { checkListings(t, b) })
		t.Run("uploads in parts", func(t *testing.T) { checkParts(t, b) })
		t.Run("copies", func(t *testing.T) { checkCopies(t, b) })
		t.Run("throttling", func(t *testing.T) { checkThrottling(t, b, network) })
		t.Run("a missing bucket", func(t *testing.T) {
			missing := open(t, store.Location+"-missing", store.Settings, transport)
			expect(t, "writing", put(t, missing, "a", "a", objstore.PutOptions{}), objstore.ErrNoBucket)
			for _, err := range missing.List(t.Context(), objstore.Query{}) {
				expect(t, "listing", err, objstore.ErrNoBucket)
				return
			}
			t.Error("the listing is empty")
		})
	})
}

func checkReads(t *testing.T, b objstore.Bucket) {
	const name = "odd/a b+c%20=é?#.parquet"
	ctx, content := t.Context(), make([]byte, 3<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	var spool objstore.Spool
	defer spool.Close()
	for piece := range slices.Chunk(content, 100_000) {
		_, err := spool.Write(piece)
		must(t, err)
	}

	must(t, b.Put(ctx, name, spool.Content(), objstore.PutOptions{Label: "first=1&last=2"}))
	must(t, put(t, b, "empty", "", objstore.PutOptions{}))

	object, err := b.Stat(ctx, name)
	if err != nil || object.Label != "first=1&last=2" || object.Size != int64(len(content)) || object.Modified.IsZero() {
		t.Fatalf("the object is %+v, %v", object, err)
	}
	reader := objstore.NewReader(ctx, b, object)
	defer reader.Close()
	if got, err := io.ReadAll(io.NewSectionReader(reader, 0, object.Size+1)); err != nil || !bytes.Equal(got, content) {
		t.Errorf("reading in pieces returns %d bytes, %v", len(got), err)
	}
	if got, _, err := objstore.ReadAll(ctx, b, "empty"); err != nil || len(got) > 0 {
		t.Errorf("reading the empty object returns %q, %v", got, err)
	}
	if got := namesIn(t, b, objstore.Query{Prefix: "odd/"}); got != name {
		t.Errorf("it is listed as %q", got)
	}

	some := make([]byte, 3)
	expect(t, "reading over the end", objstore.ReadAt(ctx, b, name, some, object.Size-1), objstore.ErrTooShort)
	expect(t, "reading after the end", objstore.ReadAt(ctx, b, name, some, object.Size+9), objstore.ErrTooShort)
	must(t, errors.Join(b.Delete(ctx, name), b.Delete(ctx, name)))
	expect(t, "reading what is deleted", objstore.ReadAt(ctx, b, name, some, 0), objstore.ErrNotExist)
	_, err = b.Stat(ctx, name)
	expect(t, "describing what is deleted", err, objstore.ErrNotExist)
}

func checkConditions(t *testing.T, b objstore.Bucket) {
	must(t, objstore.CheckConditions(t.Context(), b, "check"))

	var writers sync.WaitGroup
	var winners atomic.Int32
	for i := range 8 {
		writers.Go(func() {
			if err := put(t, b, "commit", fmt.Sprint(i), objstore.PutOptions{IsNew: true}); err == nil {
				winners.Add(1)
			} else {
				expect(t, "creating it again", err, objstore.ErrExist)
			}
		})
	}
	if writers.Wait(); winners.Load() != 1 {
		t.Errorf("%d writers have created one object", winners.Load())
	}

	_, first, err := objstore.ReadAll(t.Context(), b, "commit")
	must(t, err)
	must(t, put(t, b, "commit", "second", objstore.PutOptions{Replaces: first.Version}))
	expect(t, "replacing an old version", put(t, b, "commit", "third", objstore.PutOptions{Replaces: first.Version}), objstore.ErrChanged)
	_, err = objstore.NewReader(t.Context(), b, first).ReadAt(make([]byte, 1), 0)
	if !errors.Is(err, objstore.ErrChanged) && !errors.Is(err, objstore.ErrNotExist) {
		t.Errorf("reading an old version returns %v", err)
	}
}

func checkListings(t *testing.T, b objstore.Bucket) {
	for _, name := range strings.Fields("l/1 l/2 l/3 l/4 l/5 l/sub/6 l/sub/7 list") {
		must(t, put(t, b, name, name, objstore.PutOptions{}))
	}

	for query, want := range map[objstore.Query]string{
		{Prefix: "l/"}: "l/1 l/2 l/3 l/4 l/5 l/sub/",
		{Prefix: "l/", PageSize: 2, IsRecursive: true}: "l/1 l/2 l/3 l/4 l/5 l/sub/6 l/sub/7",
		{Prefix: "l/", After: "l/3"}:                   "l/4 l/5 l/sub/",
		{Prefix: "none/"}:                              "",
	} {
		if got := namesIn(t, b, query); got != want {
			t.Errorf("%+v lists %q, want %q", query, got, want)
		}
	}

	for listed, err := range b.List(t.Context(), objstore.Query{Prefix: "list"}) {
		described, statErr := b.Stat(t.Context(), "list")
		if err := errors.Join(err, statErr); err != nil || listed.Version != described.Version || listed.Size != 4 {
			t.Errorf("it is listed as %+v and described as %+v: %v", listed, described, err)
		}
	}
}

func checkCopies(t *testing.T, b objstore.Bucket) {
	must(t, put(t, b, "from/a b", "content", objstore.PutOptions{}))
	from, err := b.Stat(t.Context(), "from/a b")
	must(t, err)

	must(t, b.Copy(t.Context(), from, "to/a b"))

	if got, _, err := objstore.ReadAll(t.Context(), b, "to/a b"); string(got) != "content" {
		t.Errorf("the copy has %q, %v", got, err)
	}
	expect(t, "copying nothing", b.Copy(t.Context(), objstore.Object{Name: "none"}, "to/b"), objstore.ErrNotExist)
}

func checkThrottling(t *testing.T, b objstore.Bucket, network *faults) {
	defer network.set(0, 0, false)
	for _, status := range []int32{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		network.set(1, status, false)
		must(t, put(t, b, "throttled", "content", objstore.PutOptions{}))
		network.set(1, status, false)
		if got, _, err := objstore.ReadAll(t.Context(), b, "throttled"); string(got) != "content" {
			t.Errorf("after the status %d it has %q, %v", status, got, err)
		}
	}

	network.set(1, http.StatusBadGateway, true)
	expect(t, "a commit whose response is lost", put(t, b, "lost", "a", objstore.PutOptions{IsNew: true}), objstore.ErrUnavailable)
	network.set(100, http.StatusServiceUnavailable, false)
	expect(t, "a store that stays away", b.Delete(t.Context(), "lost"), objstore.ErrUnavailable)
}

func TestWrongAndExpiredCredentialsAreRefusedWithoutBeingQuoted(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.ForEachObjectStore(t, func(t *testing.T, store testenv.ObjectStore) {
		const secret = "aHVudGVyMg"
		expiredToken := "sv=2021-08-06&sr=c&sp=rwdl&se=2020-01-01T00%3A00%3A00Z&sig=" + secret
		for _, wrong := range map[string][]map[string]string{
			"s3://lake": {{"s3.endpoint": store.Endpoint, "s3.access-key-id": "penstock", "s3.secret-access-key": secret}},
			"azure://penstock/lake": {
				{"azure.endpoint": store.Endpoint, "azure.account.key": secret + "=="},
				{"azure.endpoint": store.Endpoint, "azure.sas.token": expiredToken},
			},
		}[store.Location] { // fake-gcs-server checks none, see package gcs
			transport := objstore.NewTransport()
			err := put(t, open(t, store.Location, wrong, transport), "a", "a", objstore.PutOptions{})
			transport.CloseIdleConnections()

			if !errors.Is(err, objstore.ErrDenied) || strings.Contains(err.Error(), secret) {
				t.Errorf("the error is %v", err)
			}
		}
	})
}

func TestTheErrorOfAConnectionHasNoSASToken(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer server.Close()
	settings := map[string]string{"azure.endpoint": server.URL, "azure.sas.token": "?sv=1&sig=hunter2"}

	err := put(t, open(t, "azure://account/lake", settings, server.Client().Transport), "a", "a", objstore.PutOptions{IsNew: true})

	if !errors.Is(err, objstore.ErrUnavailable) || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("the error is %v", err)
	}
}

// MinIO checks the signature of the path that it gets. So the part of the endpoint's path is played by the name of a bucket.
func TestAnEndpointOfS3MayHaveAPath(t *testing.T) {
	tier.In(t, tier.Oracle)
	store := testenv.StartMinIO(t, "lake").Store("lake")
	transport := objstore.NewTransport()
	defer transport.CloseIdleConnections()
	direct := open(t, store.Location, store.Settings, transport)
	store.Settings["s3.endpoint"] += "/lake/"

	must(t, put(t, open(t, "s3://inner", store.Settings, transport), "a b+c", "content", objstore.PutOptions{}))

	if got, _, err := objstore.ReadAll(t.Context(), direct, "inner/a b+c"); string(got) != "content" {
		t.Errorf("the object has %q, %v", got, err)
	}
}

func TestLocations(t *testing.T) {
	const inAzure = "abfss://lake@acme.dfs.core.windows.net/a/b"
	for text, want := range map[string]string{
		"s3://lake":             "s3://lake",
		"s3a://lake/a%20b/":     "s3://lake/a%20b",
		"gs://my_lake/a":        "gs://my_lake/a",
		"azure://acme/lake/a/b": inAzure,
		inAzure:                 inAzure,
		"azure://acme.blob.core.windows.net/lake/a/b":   inAzure,
		"wasbs://lake@acme.blob.core.chinacloudapi.cn/": "abfss://lake@acme.dfs.core.chinacloudapi.cn",

		"": "", "/folder": "", "s3://": "", "s3://key:secret@lake": "", "azure://acme": "", "abfss://acme/a": "", "ftp://lake": "",
	} {
		l, err := objstore.ParseLocation(text)
		if (err != nil) != (want == "") || err == nil && l.String() != want {
			t.Errorf("%q is read as %s, %v; want %q", text, l, err, want)
		}
	}
}
