package e2e

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// work joins the share group mailers, takes some messages, and leaves. It rejects those that begin with "bad".
func work(t *testing.T, s *testenv.Penstock, want ...string) {
	t.Helper()
	member := client(t, s, kgo.ShareGroup("mailers"), kgo.ConsumeTopics("mails"), kgo.FetchMaxWait(100*time.Millisecond))
	defer member.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		for r := range member.PollFetches(ctx).RecordsAll() {
			got = append(got, string(r.Value))
			if strings.HasPrefix(string(r.Value), "bad") {
				r.Ack(kgo.AckReject)
			} else {
				r.Ack(kgo.AckAccept)
			}
		}
	}

	if err := member.FlushAcks(ctx); err != nil || !slices.Equal(got, want) {
		t.Fatalf("the member got %q, want %q: %v", got, want, err)
	}
}

func TestShareGroupOnTheCommandLine(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t)
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "topic create mails --partitions 1")
	sh.withInput("one\nbad 1\nbad 2\n").expect(0, "topic produce mails --header to=ann")
	sh.withInput("later\n").expect(0, "topic produce mails --deliver-at +1h")
	sh.withInput("never\n").expect(2, "topic produce mails --deliver-at +1000h", "40 days")
	sh.withInput("never\n").expect(4, "topic produce mails --header penstock.deliver.at=tomorrow", "Unix milliseconds")

	sh.expect(4, "group alter mailers --config penstock.share.retry.delays=soon --dry-run", "such as 1s,30s,10m")
	sh.expect(0, "group alter mailers --config share.auto.offset.reset=earliest --yes")
	work(t, s, "one", "bad 1", "bad 2")

	sh.expect(0, "group list", "mailers share Empty")
	sh.expect(0, "group describe mailers", "mails 0 3 4 1", "share.auto.offset.reset earliest")
	for path, text := range map[string]string{
		"/api/v1/groups":         `{"name":"mailers","share":true,"state":"Empty","members":0,"lag":1}`,
		"/api/v1/groups/mailers": `"committed":3,"end":4,"lag":1`,
		"/metrics": `penstock_broker_group_dead_letters{group="mailers"} 2` + "\n" +
			`penstock_broker_group_delayed_messages{group="mailers"} 1` + "\n" +
			`penstock_broker_group_lag_records{group="mailers",topic="mails"} 1`,
	} {
		body := want(t, s, 200, "GET", path, "").body
		for line := range strings.Lines(text) {
			if !strings.Contains(body, line) {
				t.Errorf("GET %s lacks %s: %.2000s", path, line, body)
			}
		}
	}

	sh.expect(0, "dlq list --group mailers --limit 1", "mails:0:1", "1 rejected", "--from mails:0:2")
	sh.expect(0, "dlq show --group mailers mails:0:2", `value: "bad 2"`, `to = "ann"`)
	sh.expect(3, "dlq show --group mailers mails:0:0", "no dead letter")
	sh.expect(3, "dlq list --group nobody", "no share group")
	sh.expect(2, "dlq discard --all", "--group")
	sh.expect(0, "dlq discard --group mailers --all --dry-run", "mails:0:1 would be discarded", "mails:0:2 would be discarded")
	sh.expect(0, "dlq discard --group mailers mails:0:1 --yes", "discarded")
	sh.expect(0, "dlq replay --group mailers --all --yes", "mails:0:2 replayed")
	work(t, s, "bad 2")

	sh.expect(0, "group reset mailers --to 1h --dry-run", "mails 0 3 0")
	sh.expect(0, "group reset mailers --to 2 --yes")
	work(t, s, "bad 2")
	want(t, s, 200, "PATCH", "/api/v1/groups/mailers/offsets", `{"to":"earliest"}`)
	work(t, s, "one", "bad 1", "bad 2")

	sh.expect(0, "group delete mailers --dry-run", "would be deleted", "has not finished 1 records")
	sh.expect(0, "group delete mailers --yes")
	sh.expect(3, "group describe mailers", "there is no group")
}

func TestJavaShareConsumer(t *testing.T) {
	tier.In(t, tier.Clients)
	s := server(t)
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "topic create jobs --partitions 1")
	sh.expect(0, "group alter workers --config share.auto.offset.reset=earliest --yes")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()

	out, err := testenv.KafkaTool(ctx, t, "testdata/java/Share.java", s.Broker, "workers", "jobs").CombinedOutput()

	if err != nil || !strings.Contains(string(out), "ACCEPT#1 REJECT#1 RELEASE#1 RELEASE#2 RENEW#1 RENEW#1\n") {
		t.Fatalf("Java's share consumer: %v\n%s", err, out)
	}
	sh.expect(0, "group describe workers", "jobs 0 4 4 0")
	sh.expect(0, "dlq list --group workers", "jobs:0:2", "rejected")
}
