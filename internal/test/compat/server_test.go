package compat

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidwall/gjson"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// password is that of all users in the scenario.
const password = "only-for-this-test"

// securedServer is a running server with users. Its clients log in as the super user unless they say otherwise.
type securedServer struct {
	*testenv.Penstock
	workspace workspace
	admin     *kadm.Client
}

func TestServerOpensItsStoredData(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	store := func(t *testing.T, w workspace) {
		s := startSecuredServer(t, w)
		s.storeTopics(t)
		s.storeTransactions(t)
		s.storeShareGroup(t)
		s.storeSchemas(t)
		s.storeAccess(t)
		s.storeConnectors(t)
		check(t, s.Stop())
	}

	forEachArchive(t, "server", store, func(t *testing.T, w workspace, r release) {
		r.expectSame(t, "server.txt", startSecuredServer(t, w).continueAll(t))
	})
}

// TestStoredDataIsUploadedAndRestored switches tiered storage on for the data of each release, and loses the disk.
func TestStoredDataIsUploadedAndRestored(t *testing.T) {
	tier.In(t, tier.Chaos)
	if isRecording() {
		t.Skip("it has no archive of its own")
	}

	forEachArchive(t, "server", nil, func(t *testing.T, w workspace, r release) {
		url := "file://" + t.TempDir()
		check(t, startSecuredServer(t, w, "broker.tier.url="+url).Stop())
		check(t, os.Rename(w.path("data"), w.path("lost")))

		restore := broker.Restore{
			Tier:    map[string]string{broker.TierURL: url},
			DataDir: w.path("data"),
			KeyFile: broker.KeyFile(w.path("lost")),
		}
		_, err := restore.Run(t.Context(), slog.New(slog.DiscardHandler))
		check(t, err)

		current := startSecuredServer(t, w, "broker.tier.url="+url).continueAll(t)
		const newSchemaID = "subject new id" // ids jump ahead after a restore
		current[newSchemaID] = r.baseline(t, "server.txt", current)[newSchemaID]
		r.expectSame(t, "server.txt", current)
	})
}

func (s *securedServer) continueAll(t *testing.T) facts {
	current := facts{}
	s.continueConnectors(t, current)
	s.continueTransactions(t, current)
	s.continueShareGroup(t, current)
	s.continueSchemas(t, current)
	s.observeAccess(t, current)
	s.observeTopics(t, current)
	return current
}

func startSecuredServer(t *testing.T, w workspace, settings ...string) *securedServer {
	passwordFile := filepath.Join(t.TempDir(), "password")
	check(t, os.WriteFile(passwordFile, []byte(password), 0o600))

	settings = append(settings, "bootstrap.user=admin", "bootstrap.password.file="+passwordFile)
	server := newServer(t, w, []string{"file"}, settings...)
	server.Args = append(server.Args, "--broker-listen", "SASL_PLAINTEXT://"+server.Broker)
	server.Start(t)

	s := &securedServer{Penstock: server, workspace: w}
	s.admin = kadm.NewClient(s.kafka(t, "admin"))
	return s
}

func (s *securedServer) kafka(t *testing.T, user string, options ...kgo.Opt) *kgo.Client {
	return newClient(t, s.Penstock, append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))...)
}

func (s *securedServer) url(user string) string {
	return strings.Replace(s.REST, "://", "://"+user+":"+password+"@", 1)
}

func (s *securedServer) rest() *api.Client { return &api.Client{Base: s.url("admin")} }

func (s *securedServer) call(t *testing.T, method, path, body string) gjson.Result {
	t.Helper()
	return gjson.ParseBytes(call(t, method, s.url("admin")+path, body))
}

func (s *securedServer) createTopic(t *testing.T, name string, partitions int32, settings map[string]*string) {
	t.Helper()
	_, err := s.admin.CreateTopic(t.Context(), partitions, 1, settings, name)
	check(t, err)
}

func produce(t *testing.T, client *kgo.Client, topic string, values ...string) {
	t.Helper()
	for _, value := range values {
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
}

// storeTopics writes records with each compression, changes and deletes topics, and commits a group's offset.
func (s *securedServer) storeTopics(t *testing.T) {
	s.createTopic(t, "events", 2, map[string]*string{"max.message.bytes": new("100000")})
	s.createTopic(t, "deleted", 1, nil)
	_, err := s.admin.DeleteTopic(t.Context(), "deleted")
	check(t, err)
	grown, err := s.admin.UpdatePartitions(t.Context(), 3, "events")
	check(t, err)
	check(t, grown.Error())

	for i, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		client := s.kafka(t, "admin", kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		record := &kgo.Record{
			Topic:     "events",
			Partition: int32(i % 3),
			Key:       fmt.Append(nil, "key ", i),
			Value:     []byte(strings.Repeat("compressible", 10)),
			Headers:   []kgo.RecordHeader{{Key: "origin", Value: []byte("release")}},
			Timestamp: time.Date(2026, 1, 1, i, 0, 0, 0, time.UTC),
		}
		check(t, client.ProduceSync(t.Context(), record).FirstErr())
	}

	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "events", Partition: 1, At: 2, LeaderEpoch: -1, Metadata: "a note"})
	check(t, s.admin.CommitAllOffsets(t.Context(), "readers", offsets))
}

func (s *securedServer) observeTopics(t *testing.T, current facts) {
	metadata, err := s.admin.Metadata(t.Context())
	check(t, err)
	current["cluster id"] = metadata.Cluster
	for _, name := range []string{"events", "deleted"} {
		topic := metadata.Topics[name]
		current["topic "+name] = fmt.Sprintf("id %s, %d partitions", topic.ID, len(topic.Partitions))
	}

	described, err := s.admin.DescribeTopicConfigs(t.Context(), "events")
	check(t, err)
	for _, setting := range described[0].Configs {
		if setting.Key == "max.message.bytes" {
			current["topic events "+setting.Key] = setting.MaybeValue()
		}
	}

	ends, err := s.admin.ListEndOffsets(t.Context(), "events")
	check(t, err)
	for _, r := range readToEnd(t, s.kafka(t, "admin"), ends) {
		current[fmt.Sprintf("record events:%d:%d", r.Partition, r.Offset)] = fmt.Sprintf(
			"%s, %s, %s, time %d, compression %d", r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli(), r.Attrs.CompressionType())
	}

	offsets, err := s.admin.FetchOffsets(t.Context(), "readers")
	check(t, err)
	offsets.Each(func(o kadm.OffsetResponse) {
		current[fmt.Sprintf("group readers %s:%d", o.Topic, o.Partition)] = fmt.Sprintf("%d, %s", o.At, o.Metadata)
	})
}

// storeTransactions commits one transaction, aborts one, and leaves one open.
func (s *securedServer) storeTransactions(t *testing.T) {
	s.createTopic(t, "payments", 1, nil)
	client := s.kafka(t, "admin", kgo.TransactionalID("payer"))

	transact(t, client, "committed", kgo.TryCommit)
	transact(t, client, "aborted", kgo.TryAbort)
	check(t, client.BeginTransaction())
	produce(t, client, "payments", "open")
}

func transact(t *testing.T, client *kgo.Client, value string, end kgo.TransactionEndTry) {
	check(t, client.BeginTransaction())
	produce(t, client, "payments", value)
	check(t, client.EndTransaction(t.Context(), end))
}

// continueTransactions takes the transactional id over, which aborts the open transaction unless it has timed out.
func (s *securedServer) continueTransactions(t *testing.T, current facts) {
	client := s.kafka(t, "admin", kgo.TransactionalID("payer"))
	transact(t, client, "upgraded", kgo.TryCommit)

	ends, err := s.admin.ListEndOffsets(t.Context(), "payments")
	check(t, err)
	for name, level := range map[string]kgo.IsolationLevel{
		"read_committed":   kgo.ReadCommitted(),
		"read_uncommitted": kgo.ReadUncommitted(),
	} {
		for _, r := range readToEnd(t, s.kafka(t, "admin", kgo.FetchIsolationLevel(level), kgo.KeepControlRecords()), ends) {
			current[fmt.Sprintf("transactions %s %d", name, r.Offset)] = string(r.Value)
		}
	}
}

// storeShareGroup leaves a group with an accepted message, a dead letter, and a message that it has not seen.
func (s *securedServer) storeShareGroup(t *testing.T) {
	s.createTopic(t, "mails", 1, nil)
	passwordFile := filepath.Join(t.TempDir(), "password")
	check(t, os.WriteFile(passwordFile, []byte(password), 0o600))
	penstock(t, "group", "alter", "mailers", "--yes",
		"--config", "share.auto.offset.reset=earliest",
		"--config", "penstock.share.dead.letter.retention.ms=315360000000", // ten years, the most that is allowed
		"--url", s.REST, "--bootstrap-servers", s.Broker, "--user", "admin", "--password-file", passwordFile)

	producer := s.kafka(t, "admin")
	produce(t, producer, "mails", "accepted", "rejected")
	s.takeMails(t, "rejected")
	produce(t, producer, "mails", "waiting")
}

// takeMails returns the messages that a member of the share group gets, up to the last one.
func (s *securedServer) takeMails(t *testing.T, last string) (mails []string) {
	member := s.kafka(t, "admin", kgo.ShareGroup("mailers"), kgo.ConsumeTopics("mails"))
	defer member.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()

	for !slices.Contains(mails, last) {
		fetches := member.PollFetches(ctx)
		check(t, fetches.Err())
		for record := range fetches.RecordsAll() {
			mails = append(mails, string(record.Value))
			if string(record.Value) == "rejected" {
				record.Ack(kgo.AckReject)
			} else {
				record.Ack(kgo.AckAccept)
			}
		}
	}
	check(t, member.FlushAcks(ctx))
	return mails
}

func (s *securedServer) continueShareGroup(t *testing.T, current facts) {
	produce(t, s.kafka(t, "admin"), "mails", "upgraded")
	current["share group delivers"] = strings.Join(s.takeMails(t, "upgraded"), " ")

	letters, err := s.rest().GroupLetters(t.Context(), "mailers", "", 10)
	check(t, err)
	for _, letter := range letters.Items {
		subject := "share group dead letter " + letter.ID
		current[subject] = fmt.Sprintf("%d deliveries, time %d", letter.Deliveries, letter.Time.UnixMilli())
	}
}

// storedSchemas are the bodies that register a version of each subject.
var storedSchemas = map[string]string{
	"avro":     `{"schema": "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"id\",\"type\":\"long\"}]}"}`,
	"json":     `{"schemaType": "JSON", "schema": "{\"type\":\"object\",\"properties\":{\"id\":{\"type\":\"integer\"}}}"}`,
	"protobuf": `{"schemaType": "PROTOBUF", "schema": "syntax = \"proto3\"; message Order { int64 id = 1; }"}`,
}

func (s *securedServer) storeSchemas(t *testing.T) {
	for subject, body := range storedSchemas {
		s.call(t, http.MethodPost, "/subjects/"+subject+"/versions", body)
	}
	s.call(t, http.MethodPut, "/config/avro", `{"compatibility": "FULL"}`)
	s.call(t, http.MethodPost, "/subjects/deleted/versions", `{"schema": "\"string\""}`)
	s.call(t, http.MethodDelete, "/subjects/deleted", "")
}

// continueSchemas registers the stored schemas again, which must keep their ids, and a new one, which gets the next id.
func (s *securedServer) continueSchemas(t *testing.T, current facts) {
	for subject, body := range storedSchemas {
		current["subject "+subject+" id"] = s.call(t, http.MethodPost, "/subjects/"+subject+"/versions", body).Get("id").Raw
		latest := s.call(t, http.MethodGet, "/subjects/"+subject+"/versions/latest", "")
		current["subject "+subject+" latest"] = latest.Get("[version,guid,schema]").Raw
	}

	current["subject avro compatibility"] = s.call(t, http.MethodGet, "/config/avro", "").Get("compatibilityLevel").Raw
	current["subject new id"] = s.call(t, http.MethodPost, "/subjects/new/versions", `{"schema": "\"int\""}`).Get("id").Raw
	current["subjects"] = s.call(t, http.MethodGet, "/subjects", "").Get("@ugly").Raw
}

func (s *securedServer) storeAccess(t *testing.T) {
	_, err := s.rest().CreateUser(t.Context(), api.NewUser{Name: "shop", Password: password, Roles: []string{"sales"}})
	check(t, err)
	s.call(t, http.MethodPatch, "/api/v1/access/rules", `{"add": [
		{"subject": "Role:sales", "op": "write", "type": "topic", "name": "shop.", "prefix": true, "from": "*"},
		{"subject": "User:shop", "deny": true, "op": "write", "type": "topic", "name": "shop.closed", "from": "127.0.0.0/8"}]}`)

	altered, err := s.admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("shop")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e6}},
	}})
	check(t, err)
	check(t, altered[0].Err)

	for _, topic := range []string{"shop.open", "shop.closed"} {
		s.createTopic(t, topic, 1, nil)
	}
}

// observeAccess logs in with the stored password, and tries what the stored ACLs allow and deny.
func (s *securedServer) observeAccess(t *testing.T, current facts) {
	for _, topic := range []string{"shop.open", "shop.closed", "events"} {
		err := s.kafka(t, "shop").ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr()
		code, _, _ := strings.Cut(fmt.Sprint(err), ":")
		current["access error of shop at "+topic] = code
	}

	export := s.call(t, http.MethodGet, "/api/v1/access/export", "")
	for _, user := range export.Get("users").Array() {
		current["access user "+user.Get("name").Str] = user.Get("{super,roles}|@ugly").Raw
	}
	for _, rule := range export.Get("rules").Array() {
		current.add("access rule " + rule.Get("{subject,deny,op,type,name,prefix,from}").Raw)
	}

	quotas, err := s.admin.DescribeClientQuotas(t.Context(), false, nil)
	check(t, err)
	for _, quota := range quotas {
		current["access quota "+quota.Entity.String()] = fmt.Sprint(quota.Values)
	}

	current["audit log problem"] = fmt.Sprintf("%q", s.call(t, http.MethodGet, "/api/v1/access/audit", "").Get("problem").Str)
}

// storeConnectors leaves a running sink that writes a sealed secret into each line, a paused one, and a deleted one.
func (s *securedServer) storeConnectors(t *testing.T) {
	s.createTopic(t, "lines", 1, nil)
	for _, name := range []string{"running", "paused", "deleted"} {
		_, err := s.rest().PutConfig(t.Context(), name, api.Config{
			"connector.class":               "FileStreamSink",
			"topics":                        "lines",
			"file":                          s.workspace.path(name + ".txt"),
			"value.converter":               "StringConverter",
			"transforms":                    "hoist,login",
			"transforms.hoist.type":         "HoistField$Value",
			"transforms.hoist.field":        "line",
			"transforms.login.type":         "InsertField$Value",
			"transforms.login.static.field": "login",
			"transforms.login.static.value": "password=sesame",
		})
		check(t, err)
	}

	produce(t, s.kafka(t, "admin"), "lines", "stored")
	s.awaitLine(t, "running", "stored")
	s.awaitLine(t, "paused", "stored")
	s.call(t, http.MethodPut, "/connectors/paused/pause", "")
	s.call(t, http.MethodDelete, "/connectors/deleted", "")
}

func (s *securedServer) awaitLine(t *testing.T, connector, line string) (written string) {
	testenv.Eventually(t, patience, connector+" writes the line "+line, func() bool {
		content, _ := os.ReadFile(s.workspace.path(connector + ".txt"))
		written = string(content)
		return strings.Contains(written, line) && strings.HasSuffix(written, "\n")
	})
	return written
}

func (s *securedServer) continueConnectors(t *testing.T, current facts) {
	produce(t, s.kafka(t, "admin"), "lines", "upgraded")
	testenv.Eventually(t, patience, "the paused connector has started as such", func() bool {
		status, err := s.rest().Status(t.Context(), "paused")
		return err == nil && status.Connector.State == api.Paused && strings.HasSuffix(s.REST, status.Connector.WorkerID)
	})
	s.call(t, http.MethodPut, "/connectors/paused/resume", "")

	names, err := s.rest().Connectors(t.Context())
	check(t, err)
	for _, name := range names {
		current["connector "+name+" has written"] = fmt.Sprintf("%q", s.awaitLine(t, name, "upgraded"))
		config := s.call(t, http.MethodGet, "/connectors/"+name+"/config", "")
		current["connector "+name+" shows its secret as"] = config.Map()["transforms.login.static.value"].Str
	}
}
