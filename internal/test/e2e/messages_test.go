package e2e

import (
	"fmt"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// serverWithMessages starts a server whose traced topic orders has three messages with the key order-7: id-paid was
// acknowledged by the group billing, id-later is delayed, and id-open is undecided.
func serverWithMessages(t *testing.T) (*testenv.Penstock, shell) {
	s, address := newServer(t), fmt.Sprint("127.0.0.1:", testenv.FreePort())
	s.Args = append(s.Args, "--rocketmq-listen", address)
	s.Start(t)
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "topic create orders --partitions 1 --config rocketmq.trace=true --config rocketmq.index.keys=true")
	sh.expect(0, "group alter billing --config share.auto.offset.reset=earliest --yes")

	must := func(response interface{ GetStatus() *v2.Status }, err error) {
		t.Helper()
		if err != nil || response.GetStatus().GetCode() != v2.Code_OK {
			t.Fatal(response, err)
		}
	}
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	client, ctx := v2.NewMessagingServiceClient(conn), metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", "shop-1")
	orders, billing := &v2.Resource{Name: "orders"}, &v2.Resource{Name: "billing"}

	hour := durationpb.New(time.Hour)
	for _, system := range []*v2.SystemProperties{
		{MessageId: "id-paid", Tag: new("paid")},
		{MessageId: "id-later", DeliveryTimestamp: timestamppb.New(time.Now().Add(time.Hour))},
		{MessageId: "id-open", MessageType: v2.MessageType_TRANSACTION, OrphanedTransactionRecoveryDuration: hour},
	} {
		system.Keys = []string{"order-7"}
		must(client.SendMessage(ctx, &v2.SendMessageRequest{Messages: []*v2.Message{{
			Topic:            orders,
			SystemProperties: system,
			UserProperties:   map[string]string{"region": "eu"},
			Body:             []byte("<img src=x onerror=alert(1)> " + system.GetTag() + "\x1b[2J"),
		}}}))
	}

	stream, err := client.ReceiveMessage(ctx, &v2.ReceiveMessageRequest{
		Group:              billing,
		MessageQueue:       &v2.MessageQueue{Topic: orders},
		BatchSize:          1,
		InvisibleDuration:  hour,
		LongPollingTimeout: hour,
	})
	if err != nil {
		t.Fatal(err)
	}
	must(stream.Recv())
	received, _ := stream.Recv() // without a message the acknowledgement fails
	entry := &v2.AckMessageEntry{ReceiptHandle: received.GetMessage().GetSystemProperties().GetReceiptHandle()}
	must(client.AckMessage(ctx, &v2.AckMessageRequest{Group: billing, Topic: orders, Entries: []*v2.AckMessageEntry{entry}}))
	return s, sh
}

func TestMessagesAreFoundTracedAndDecidedOnTheCommandLine(t *testing.T) {
	tier.In(t, tier.Full)
	_, sh := serverWithMessages(t)
	sh.withInput("from Kafka\n").expect(0, "topic produce orders --header KEYS=order-7")

	sh.expect(0, "message find orders --key order-7",
		"from Kafka", "published id-paid paid", "delayed id-later", "undecided id-open")
	sh.expect(0, "message find orders --from 1h --limit 1", "0:0", "--cursor")
	sh.expect(0, "message show orders id-paid",
		"region = eu", `paid\u001b[2J`, "sent - - - shop-1", "acknowledged billing - 1 shop-1")
	sh.expect(0, "message show orders 0:1", "from Kafka")
	sh.expect(3, "message show orders id-none", "has no message")
	sh.expect(2, "message find orders --to soon", "--to must be")

	sh.expect(0, "message parked --state undecided", "orders undecided", "id-open")
	sh.expect(2, "message commit orders id-open", "--yes")
	sh.expect(4, "message commit orders id-later --yes", "the message is delayed")
	sh.expect(0, "message commit orders id-open --yes", "id-open committed")
	sh.expect(0, "message show orders id-open", "0:2", "committed")
	sh.expect(4, "message rollback orders id-open --yes", "it is published")
	sh.expect(0, "message recall orders id-later --yes", "recalled")
	sh.expect(3, "message show orders id-later", "it was recalled")
}

func TestMessagesInABrowser(t *testing.T) {
	tier.In(t, tier.Browser)
	testenv.Need(t, "browser")
	s, _ := serverWithMessages(t)
	inBrowser(t, s, "messages.test.js")
}
