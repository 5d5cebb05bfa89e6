package lake

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/connectors/lake/internal/cloud"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// realBucket is a bucket of a MinIO. Unlike gofakes3, that checks signatures and has an STS.
type realBucket struct {
	bucket
	server *testenv.MinIO
}

func newRealBucket(t *testing.T) *realBucket {
	t.Helper()
	server := testenv.StartMinIO(t, "lake-bucket")
	return &realBucket{bucket: bucket{url: server.URL}, server: server}
}

func (b *realBucket) config(kv ...string) []string {
	own := []string{"aws.access.key.id", b.server.AccessKey, "aws.secret.access.key", b.server.SecretKey}
	return b.bucket.config(append(own, kv...)...)
}

func (b *realBucket) harness(t *testing.T, kv ...string) *harness {
	t.Helper()
	return newHarness(t, b.config(kv...)...)
}

// files copies all objects into a folder.
func (b *realBucket) files(t *testing.T) string {
	t.Helper()
	return b.download(t, b.harness(t))
}

// bulky returns records of 64 KiB that can't be compressed.
func bulky(from, to int64) (records []rec) {
	for offset := from; offset < to; offset++ {
		value := make([]byte, 64<<10)
		_, _ = rand.NewChaCha8([32]byte{byte(offset), byte(offset >> 8)}).Read(value)
		records = append(records, rec{topic: "t", offset: offset, schema: connectapi.BytesSchema, value: value})
	}
	return records
}

const countOffsets = "SELECT count(*), count(DISTINCT __offset) FROM 'DIR/**/*.parquet'"

func TestMinIOValidation(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := newRealBucket(t)
	check := func(kv ...string) error { return validate(t.Context(), configOf(t, b.config(kv...)...)) }

	for _, region := range []string{"eu-central-1", ""} {
		if err := check("s3.region", region); err != nil {
			t.Error(err)
		}
		wantKeyError(t, check("s3.region", region, "aws.secret.access.key", "wrong"), "aws.access.key.id")
		wantKeyError(t, check("s3.region", region, "aws.access.key.id", "nobody"), "aws.access.key.id")
		wantKeyError(t, check("s3.region", region, "location", "s3://not-there"), "location", "no bucket not-there")
	}
	wantKeyError(t, check("s3.ssea.name", "AES256"), "s3.ssea.name", "KMS") // this server has no keys

	wantNames(t, b.files(t))
	keys := credentials.NewStaticV4(b.server.AccessKey, b.server.SecretKey, "")
	client, err := minio.New(strings.TrimPrefix(b.url, "http://"), &minio.Options{Creds: keys})
	if err != nil {
		t.Fatal(err)
	}
	for upload := range client.ListIncompleteUploads(t.Context(), "lake-bucket", "raw/zone/"+cloud.CheckObject, true) {
		t.Errorf("validation has left %+v", upload)
	}
}

func TestMinIOFailsATaskWithWrongCredentials(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := newRealBucket(t)

	for _, region := range []string{"eu-central-1", ""} {
		for _, key := range []string{"aws.access.key.id", "aws.secret.access.key"} {
			err := b.harness(t, "s3.region", region, key, "wr0ng-wr0ng").tryWrite(strs(0, 1)...)

			wantKeyError(t, err, "aws.access.key.id", "check aws.access.key.id")
			if strings.Contains(err.Error(), "wr0ng") {
				t.Errorf("the value of %s stands in %v", key, err)
			}
		}
	}
}

func TestMinIOAssumesARole(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := newRealBucket(t)
	role := []string{"aws.sts.role.arn", testRole}
	h := b.harness(t, role...)

	h.write(strs(0, 5)...)
	h.commit(true)

	checkStrs(t, b.files(t), 5)
	if err := validate(t.Context(), configOf(t, b.config(role...)...)); err != nil {
		t.Error(err)
	}
	wrong := b.config(append(role, "aws.secret.access.key", "wrong")...)
	wantKeyError(t, validate(t.Context(), configOf(t, wrong...)), "aws.sts.role.arn", "own credentials")
	wantKeyError(t, newHarness(t, wrong...).tryWrite(strs(5, 6)...), "aws.sts.role.arn", "own credentials")
}

// TestMinIOKeepsTheFirstObjectOfAName has two writers. The larger files are above the 16 MiB at which the client would
// upload in parts, but the sink never does.
func TestMinIOKeepsTheFirstObjectOfAName(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, rows := range []int64{2, 400} {
		b := newRealBucket(t)
		first, second, same := b.harness(t), b.harness(t), b.harness(t)
		first.write(bulky(0, rows)...)
		second.write(bulky(0, rows+1)...)
		same.write(bulky(0, rows)...)

		for _, h := range []*harness{first, second, same} {
			h.commit(true)
		}

		const name = "raw/zone/t/partition=0/t+0+0000000000"
		dir := b.files(t)
		wantNames(t, dir, fmt.Sprintf("%s-%010d.parquet", name, rows), name+".parquet")
		wantRows(t, dir, "SELECT count(*) FROM 'DIR/"+name+".parquet'", fmt.Sprint(rows))
		info, err := first.task.store.(*cloud.Store).Stat(t.Context(), name+".parquet")
		if err != nil || strings.Contains(info.Version, "-") {
			t.Errorf("the ETag %q is that of an upload in parts: %v", info.Version, err)
		}
	}
}

func TestMinIOHasEachRecordOnceAfterCrashes(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, format := range []string{"parquet", "avro", "json", "csv"} {
		for _, isConditional := range []string{"true", "false"} {
			b := newRealBucket(t)
			settings := b.config("format.class", format, "partitioner.class", "field", "partition.field.name", "parity",
				"enable.conditional.writes", isConditional, "s3.object.tagging", "true")

			random := rand.New(rand.NewPCG(1, uint64(len(format))))
			for committed := int64(0); committed < 60; {
				committed = runUntilCrash(newHarness(t, settings...), random, committed, 60)
			}

			query := fmt.Sprintf("SELECT count(*), count(DISTINCT n) FROM read_%s('DIR/**/*.%s')", format, format)
			wantRows(t, b.files(t), query, "60|60")
			b.server.Kill()
		}
	}
}

// TestMinIOTakesOddNames has names that need escapes in a signed request.
func TestMinIOTakesOddNames(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := newRealBucket(t)
	var records []rec
	for i, text := range oddStrings {
		records = append(records, rec{topic: "t", offset: int64(i), schema: numberedSchema, value: structOf(numberedSchema, int64(i), text)})
	}

	for range 2 {
		h := b.harness(t, "partitioner.class", "field", "partition.field.name", "parity")
		h.write(records...)
		h.commit(true)
		h.wantFailures()
	}

	wantRows(t, b.files(t), countOffsets, fmt.Sprintf("%d|%[1]d", len(records)))
}

// interruptUpload returns the address of a proxy for the server. When the first connection has carried a megabyte to the
// server, the proxy calls interrupt and cuts that connection.
func (b *realBucket) interruptUpload(t *testing.T, interrupt func()) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })

	var once sync.Once
	forward := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", strings.TrimPrefix(b.url, "http://"))
		if err != nil {
			return
		}
		defer server.Close()
		go func() { _, _ = io.Copy(client, server); _ = client.Close() }()

		isCut := false
		if _, err := io.CopyN(server, client, 1<<20); err == nil {
			once.Do(func() { interrupt(); isCut = true })
		}
		if !isCut {
			_, _ = io.Copy(server, client)
		}
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go forward(client)
		}
	}()
	return "http://" + listener.Addr().String()
}

func TestMinIOIsKilledInAnUpload(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := newRealBucket(t)
	withoutClientRetries(t)
	killed := make(chan struct{})
	h := b.harness(t, "store.url", b.interruptUpload(t, func() { b.server.Kill(); close(killed) }))
	h.write(bulky(0, 100)...)

	_, err := h.sink.Commit(t.Context(), true)
	if connectapi.KindOf(err) != connectapi.Transient {
		t.Fatalf("the commit returns %v", err)
	}
	<-killed
	b.server.Restart(t)
	wantNames(t, b.files(t))

	if got := durable(h.commit(true)); got != 100 {
		t.Errorf("durable: %d", got)
	}
	wantRows(t, b.files(t), countOffsets, "100|100")
}

func TestMinIOHasNoHalfObjectOfAKilledPlugin(t *testing.T) {
	tier.In(t, tier.Oracle)
	b := newRealBucket(t)
	binary := plugintest.Build(t, "connectors/cmd/penstock-connector-lake")
	doomed := plugintest.Start(t, host.Options{Path: binary})
	url := b.interruptUpload(t, doomed.Kill)

	if err := flushThroughPlugin(t, doomed, b.config("store.url", url), bulky(0, 100)); err == nil {
		t.Fatal("the plugin was not killed")
	}
	wantNames(t, b.files(t))

	if err := flushThroughPlugin(t, plugintest.Start(t, host.Options{Path: binary}), b.config(), bulky(0, 100)); err != nil {
		t.Fatal(err)
	}
	wantRows(t, b.files(t), countOffsets, "100|100")
}

// flushThroughPlugin sends records of bytes to a new task of a plugin, and returns the error of waiting until they are durable.
func flushThroughPlugin(t *testing.T, p *host.Process, settings []string, records []rec) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}

	values := map[string]string{"rotate.schedule.interval.ms": "-1"}
	for i := 0; i < len(settings); i += 2 {
		values[settings[i]] = settings[i+1]
	}
	sink, err := p.OpenSink(ctx, host.SinkOptions{Connector: "lake", Config: values})
	must(err)
	defer sink.Close()

	tp, route := connectapi.TopicPartition{Topic: "t"}, &connectapi.Route{Topic: "t", Value: connectapi.BytesSchema}
	must(sink.Assign(connectapi.Offsets{tp: 0}))
	for _, r := range records {
		batch := sink.NewBatch()
		must(batch.Append(route, connectapi.NoTime, r.offset, nil, r.value.([]byte)))
		must(sink.Send(ctx, batch, connectapi.Offsets{tp: r.offset + 1}))
	}
	must(sink.Flush(true))

	for {
		event, err := sink.Recv(ctx)
		must(ctx.Err())
		if _, isFlushed := event.(*host.Flushed); isFlushed || err != nil {
			return err
		}
	}
}
