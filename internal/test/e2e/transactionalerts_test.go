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

	"github.com/penstockio/penstock/internal/test/testenv"
)

// provokeUndecidedTransaction sends a transactional message without a session, so that no producer can be asked about it.
func provokeUndecidedTransaction(t *testing.T) watched {
	address := fmt.Sprint("127.0.0.1:", testenv.FreePort())
	w := watch(t, newServer(t), "broker.rocketmq.listen="+address)
	produce(t, w.Penstock, value("orders", "first"))

	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	ctx := metadata.AppendToOutgoingContext(t.Context(), "x-mq-client-id", "gone")
	response, err := v2.NewMessagingServiceClient(conn).SendMessage(ctx, &v2.SendMessageRequest{Messages: []*v2.Message{{
		Topic: &v2.Resource{Name: "orders"},
		Body:  []byte("undecided"),
		SystemProperties: &v2.SystemProperties{
			MessageId:                           "undecided",
			MessageType:                         v2.MessageType_TRANSACTION,
			OrphanedTransactionRecoveryDuration: durationpb.New(time.Millisecond),
		},
	}}})
	if err != nil || response.GetStatus().GetCode() != v2.Code_OK {
		t.Fatalf("sending has ended with %v, %v", response.GetStatus(), err)
	}
	return w
}
