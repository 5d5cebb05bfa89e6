package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/pkg/sftp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/penstockio/penstock/bench/process"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const ordersFile, ordersTopic = "orders.csv", "orders"

// fileBench has a file of CSV in the folder of an SFTP server.
type fileBench struct {
	rows int
	size int64
	ssh  *testenv.SSHD
	sftp *sftp.Client
}

func newFileBench(rows int) (b *fileBench, err error) {
	b = &fileBench{rows: rows}
	if b.ssh, err = testenv.NewSSHD(); err != nil {
		return nil, err
	}

	pem, keyErr := os.ReadFile(b.ssh.KeyFile)
	signer, signerErr := ssh.ParsePrivateKey(pem)
	check, hostsErr := knownhosts.New(b.ssh.KnownHosts)
	if err := errors.Join(keyErr, signerErr, hostsErr, b.writeOrders()); err != nil {
		return nil, err
	}
	conn, err := ssh.Dial("tcp", b.ssh.Addr(), &ssh.ClientConfig{
		User:              b.ssh.User,
		Auth:              []ssh.AuthMethod{ssh.PublicKeys(signer)},
		HostKeyCallback:   check,
		HostKeyAlgorithms: []string{ssh.KeyAlgoECDSA256},
	})
	if err == nil {
		b.sftp, err = sftp.NewClient(conn, sftp.UseConcurrentWrites(true))
	}
	return b, err
}

func (b *fileBench) path() string { return filepath.Join(b.ssh.Files, ordersFile) }

func (b *fileBench) writeOrders() error {
	f, err := os.Create(b.path())
	if err != nil {
		return err
	}

	w := bufio.NewWriter(f)
	fmt.Fprintln(w, "id,customer,status,amount,note,created,updated,quantity,weight,region")
	for i := 1; i <= b.rows; i++ {
		at := time.Unix(1_767_225_600+int64(i), 0).UTC().Format(time.DateTime)
		fmt.Fprintf(w, "%d,%d,shipped,%.2f,note for order number %[1]d,%[4]s,%[4]s,%d,%.4f,DE\n",
			i, i%50000, float64(i%100000)/100, at, i%100, float64(i)/7)
	}
	flushErr := w.Flush()
	b.size, err = f.Seek(0, io.SeekCurrent)
	return errors.Join(flushErr, err, f.Close())
}

// onNewServer measures work with a broker of its own. The CPU is that of the server, of its plugins and of this process, and the
// memory that of the plugins.
func onNewServer(prepare, work func(*server, *kgo.Client) error) (c cost, err error) {
	s, err := startServer("files", "lake")
	if err != nil {
		return c, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(s.dir)) }()
	defer s.stop()

	client, err := kgo.NewClient(kgo.SeedBrokers(s.broker), kgo.DefaultProduceTopic(ordersTopic), kgo.MaxBufferedRecords(100_000))
	if err != nil {
		return c, err
	}
	defer client.Close()
	if _, err = kadm.NewClient(client).CreateTopic(context.Background(), 1, 1, nil, ordersTopic); err == nil && prepare != nil {
		err = prepare(s, client)
	}
	if err != nil {
		return c, err
	}

	pid := s.command.Process.Pid
	before := process.CPU(pid)
	c, err = measureLoop(func() error { return work(s, client) })
	c.cpuSeconds += (process.CPU(pid) - before).Seconds()
	for _, plugin := range descendants(pid) {
		peak, _ := process.PeakResidentMB(plugin) // 0 if it has just ended
		c.cpuSeconds, c.residentMB = c.cpuSeconds+process.CPU(plugin).Seconds(), max(c.residentMB, peak)
	}
	c.togetherMB = c.residentMB
	return c, err
}

func awaitCondition(what string, holds func() bool) error {
	for deadline := time.Now().Add(5 * time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			return fmt.Errorf("waiting for %s: it takes too long", what)
		}
	}
	return nil
}

// produceFile is a bare loop that sends the rows of the file as JSON.
func (b *fileBench) produceFile(client *kgo.Client, in io.ReaderAt) error {
	r, err := filereader.Open(in, filereader.Options{Name: ordersFile, Size: b.size, Config: filereader.Config{InfersTypes: true}})
	if err != nil {
		return err
	}
	defer r.Close()

	produced, format := kgo.AbortingFirstErrPromise(client), jsonvalue.Format{}.Remembering()
	for {
		record, err := r.Next()
		if errors.Is(err, io.EOF) {
			return errors.Join(client.Flush(context.Background()), produced.Err())
		}
		if err != nil {
			return err
		}

		value, err := format.Append(make([]byte, 0, 224), connectapi.NewValue(r.Schema(), record.Value))
		if err != nil {
			return err
		}
		client.Produce(context.Background(), &kgo.Record{Value: value}, produced.Promise())
	}
}

// compareSource compares the source with some settings, and a loop over a file that is opened with the same client.
func (b *fileBench) compareSource(place string, settings map[string]string, file io.ReaderAt, rounds int) error {
	source := func(s *server, client *kgo.Client) error {
		err := s.create("source", map[string]string{
			"connector.class":                "files",
			"topic":                          ordersTopic,
			"file.minimum.age.ms":            "0",
			"value.converter":                "org.apache.kafka.connect.json.JsonConverter",
			"value.converter.schemas.enable": "false",
		}, settings)
		if err != nil {
			return err
		}

		return awaitCondition("the rows", func() bool {
			ends, _ := kadm.NewClient(client).ListEndOffsets(context.Background(), ordersTopic) // it is asked again
			end, _ := ends.Lookup(ordersTopic, 0)
			return end.Offset >= int64(b.rows)
		})
	}
	loop := func(_ *server, client *kgo.Client) error { return b.produceFile(client, file) }

	return comparison{
		title: fmt.Sprintf("%d rows of CSV from %s into a topic, as JSON (the memory is the plugin's)", b.rows, place),
		count: b.rows,
		unit:  "row",
		ours:  arm{"files, from its creation", func() (cost, error) { return onNewServer(nil, source) }},
		peer:  arm{"the reader and a producer", func() (cost, error) { return onNewServer(nil, loop) }},
	}.run(rounds)
}

func filesSection(rows, rounds int) error {
	b, err := newFileBench(rows)
	if err != nil {
		return err
	}
	defer b.ssh.Kill()

	file, err := os.Open(b.path())
	if err != nil {
		return err
	}
	defer file.Close()
	return b.compareSource("a folder", map[string]string{"input.path": b.ssh.Files}, file, rounds)
}

func filesOnSFTPSection(rows, rounds int) error {
	b, err := newFileBench(rows)
	if err != nil {
		return err
	}
	defer b.ssh.Kill()

	file, err := b.sftp.Open(b.path())
	if err != nil {
		return err
	}
	settings := b.ssh.Settings()
	settings["input.path"] = b.ssh.Files
	return b.compareSource("SFTP", settings, file, rounds)
}

func filesInS3Section(rows, rounds int) error {
	const bucket = "files"
	b, err := newFileBench(rows)
	if err != nil {
		return err
	}
	defer b.ssh.Kill()
	store, err := testenv.NewMinIO(bucket)
	if err != nil {
		return err
	}
	defer store.Kill()

	ctx, keys := context.Background(), credentials.NewStaticV4(store.AccessKey, store.SecretKey, "")
	client, err := minio.New(strings.TrimPrefix(store.URL, "http://"), &minio.Options{Creds: keys})
	if err != nil {
		return err
	}
	_, putErr := client.FPutObject(ctx, bucket, ordersFile, b.path(), minio.PutObjectOptions{})
	object, getErr := client.GetObject(ctx, bucket, ordersFile, minio.GetObjectOptions{})
	if err := errors.Join(putErr, getErr); err != nil {
		return err
	}

	return b.compareSource("MinIO", map[string]string{
		"aws.s3.bucket.name":    bucket,
		"aws.s3.endpoint":       store.URL,
		"aws.access.key.id":     store.AccessKey,
		"aws.secret.access.key": store.SecretKey,
	}, object, rounds)
}

// recordsPerUpload is the default of flush.size.
const recordsPerUpload = 100_000

// uploadTopic is a bare loop that writes the values of the topic into files on the server.
func (b *fileBench) uploadTopic(client *kgo.Client, folder string) (err error) {
	client.AddConsumeTopics(ordersTopic)
	var lines []byte
	for count := 0; count < b.rows && err == nil; {
		fetches := client.PollFetches(context.Background())
		err = fetches.Err()
		fetches.EachRecord(func(r *kgo.Record) {
			lines = append(append(lines, r.Value...), '\n')
			if count++; count%recordsPerUpload == 0 {
				err, lines = errors.Join(err, b.upload(fmt.Sprint(folder, count), lines)), lines[:0]
			}
		})
	}
	return err
}

func (b *fileBench) upload(name string, content []byte) error {
	f, err := b.sftp.Create(name + ".tmp")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close(), b.sftp.Rename(name+".tmp", name))
}

func sftpSinkSection(rows, rounds int) error {
	b, err := newFileBench(max(rows/recordsPerUpload, 1) * recordsPerUpload)
	if err != nil {
		return err
	}
	defer b.ssh.Kill()
	in, err := os.Open(b.path())
	if err != nil {
		return err
	}
	defer in.Close()

	folder := filepath.Join(b.ssh.Files, "out")
	prepare := func(_ *server, client *kgo.Client) error {
		return errors.Join(os.RemoveAll(folder), b.sftp.Mkdir(folder), b.produceFile(client, in))
	}
	sink := func(s *server, _ *kgo.Client) error {
		err := s.create("sink", b.ssh.Settings(), map[string]string{
			"connector.class":             "sftp-sink",
			"topics":                      ordersTopic,
			"sftp.working.dir":            folder,
			"format.class":                "ByteArrayFormat",
			"value.converter":             "org.apache.kafka.connect.converters.ByteArrayConverter",
			"rotate.schedule.interval.ms": "-1",
		})
		if err != nil {
			return err
		}

		return awaitCondition("the files", func() bool {
			files, _ := filepath.Glob(filepath.Join(folder, "topics", ordersTopic, "*", "*"))
			return len(files) == b.rows/recordsPerUpload
		})
	}
	loop := func(_ *server, client *kgo.Client) error { return b.uploadTopic(client, folder+"/") }

	return comparison{
		title: fmt.Sprintf("%d records of JSON from a topic into files on SFTP (the memory is the plugin's)", b.rows),
		count: b.rows,
		unit:  "record",
		ours:  arm{"sftp-sink, from its creation", func() (cost, error) { return onNewServer(prepare, sink) }},
		peer:  arm{"a consumer and the same client", func() (cost, error) { return onNewServer(prepare, loop) }},
	}.run(rounds)
}
