package broker

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/internal/test/memorystore"
)

func acquireLease(t *testing.T, bucket *memorystore.Store) *Lease {
	t.Helper()
	lease, err := bucketlog.Acquire(t.Context(), bucket, LeaseOptions{Term: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(lease.Release)
	return lease
}

func TestAnAcknowledgedRecordOfAnotherProcessIsInTheBucket(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"acks=all":      nil,
		"acks=1":        {kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()},
		"a transaction": {kgo.TransactionalID("x")},
	} {
		t.Run(name, func(t *testing.T) {
			bucket := &memorystore.Store{}
			b := startBrokerWith(t, Config{DataDir: t.TempDir(), Lease: acquireLease(t, bucket)})
			createTopic(t, b, "t", 1)
			client, isTransactional := newClient(t, b, opts...), name == "a transaction"

			var err error
			if isTransactional {
				err = client.BeginTransaction()
			}
			if err == nil {
				err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("kept")}).FirstErr()
			}
			if err == nil && isTransactional {
				err = client.EndTransaction(t.Context(), kgo.TryCommit)
			}
			afterKill := bucket.Clone()
			if err != nil {
				t.Fatal(err)
			}

			folder := t.TempDir()
			if _, err := (&StateStore{afterKill}).Copy(t.Context(), folder, nil); err != nil {
				t.Fatal(err)
			}
			records := consume(t, startBroker(t, folder, nil), "t", 1, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
			if string(records[0].Value) != "kept" {
				t.Errorf("the record is %q", records[0].Value)
			}
		})
	}
}

func TestAStateInABucketRefusesProtocolsThatDoNotWaitForUploads(t *testing.T) {
	const address = "127.0.0.1:0"
	for _, cfg := range []Config{{MQTTListen: address}, {AMQPListen: address}, {RocketMQListen: address}, {NameServerListen: address}} {
		cfg.Lease = &Lease{}

		if err := checkOtherListeners(cfg); err == nil || !strings.Contains(err.Error(), "needs a data directory on a disk") {
			t.Errorf("the error is %v", err)
		}
	}
}
