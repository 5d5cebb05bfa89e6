package broker

import (
	"crypto/hmac"
	"crypto/sha1"
	"errors"
	"fmt"
	"strings"
	"testing"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"google.golang.org/grpc/metadata"

	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/localuser"
)

func startGuardedBroker(t *testing.T, guard *localuser.Guard) *Broker {
	cfg := mqttConfigWith(t, map[string]string{failedLoginDelayMs: "0"})
	cfg.RocketMQListen, cfg.NameServerListen, cfg.AMQPListen = anyRocketMQPort, anyRocketMQPort, "127.0.0.1:0"
	cfg.Security.Access = access.NewStore(access.Config{LocalUsers: guard})
	b := startBrokerWith(t, cfg)
	if len(b.Addrs()) != len(usesOfListeners) {
		t.Fatalf("the broker listens on %v", b.Addrs())
	}
	return b
}

// usesOfListeners has a client of each protocol, which returns the broker's refusal. secret is "" for a client without one.
var usesOfListeners = map[string]func(t *testing.T, b *Broker, secret string) error{
	"Kafka": func(t *testing.T, b *Broker, secret string) error {
		c := dial(t, b)
		if secret != "" {
			if outcome, err := c.sendPlain("any", secret); err != nil {
				return errors.New(*outcome.ErrorMessage)
			}
		}
		resp, err := c.request(kmsg.NewPtrDescribeClusterRequest())
		if cluster, _ := resp.(*kmsg.DescribeClusterResponse); err == nil && cluster.ErrorCode != 0 {
			return errors.New(*cluster.ErrorMessage)
		}
		return err
	},
	"MQTT": func(t *testing.T, b *Broker, secret string) error {
		_, ack, err := connectMQTT(t, b, nil, "any", secret)
		if err == nil && ack.ReasonCode != 0 {
			return errors.New(ack.Properties.ReasonString)
		}
		return err
	},
	"AMQP": func(_ *testing.T, b *Broker, secret string) error {
		conn, err := amqp091.Dial("amqp://any:" + secret + "@" + b.AMQPAddr())
		if errors.Is(err, amqp091.ErrCredentials) { // this client drops the broker's reason
			return errors.New(localuser.Setting)
		} else if err != nil {
			return err
		}
		return conn.Close()
	},
	"RocketMQ's gRPC": func(t *testing.T, b *Broker, secret string) error {
		const dateTime = "20260101T000000Z"
		mac := hmac.New(sha1.New, []byte(secret))
		mac.Write([]byte(dateTime))
		stub, ctx := rocketMQStub(t, b.RocketMQAddr(), nil)
		ctx = metadata.AppendToOutgoingContext(ctx, "x-mq-date-time", dateTime,
			"authorization", fmt.Sprintf("MQv2-HMAC-SHA1 Credential=any, Signature=%X", mac.Sum(nil)))

		resp, err := stub.SendMessage(ctx, sendRequest("orders", &v2.SystemProperties{}))
		if err == nil && resp.GetStatus().GetCode() == v2.Code_UNAUTHORIZED {
			return errors.New(resp.GetStatus().GetMessage())
		}
		return err
	},
	"RocketMQ's remoting": func(t *testing.T, b *Broker, secret string) error {
		c := dialNameServer(t, b)
		c.user, c.secret = "any", secret
		id := c.begin(wire.SendV2, sendTo("orders"), "body")
		if f := c.await(func(f wire.Frame) bool { return f.Opaque == id }); f.Code == wire.NoPermission {
			return errors.New(f.Remark)
		}
		return nil
	},
}

func expectRefusals(t *testing.T, b *Broker) {
	t.Helper()
	for protocol, use := range usesOfListeners {
		for _, secret := range []string{"", "guess"} {
			if err := use(t, b, secret); err == nil || !strings.Contains(err.Error(), localuser.Setting) {
				t.Errorf("%s with the secret %q: got %v, want a refusal that names the setting", protocol, secret, err)
			}
		}
	}
	if _, err := dial(t, b).request(kmsg.NewPtrMetadataRequest()); err == nil {
		t.Error("a Kafka client has got the metadata")
	}
}

func TestNoListenerOfABrokerWithoutUsersServesAnotherLocalUser(t *testing.T) {
	expectRefusals(t, startGuardedBroker(t, accesstest.GuardAgainstAll()))
}

func TestEachListenerTakesTheTokenWhereTheLocalUserIsUnknown(t *testing.T) {
	guard := accesstest.GuardWithToken(t)
	b := startGuardedBroker(t, guard)
	token := accesstest.WriteToken(t, guard, b.Addr())

	expectRefusals(t, b)
	for protocol, use := range usesOfListeners {
		if err := use(t, b, token); err != nil {
			t.Errorf("%s refuses the token: %v", protocol, err)
		}
	}
}

func TestOtherLocalUsersLogInOnceThereAreUsers(t *testing.T) {
	b := startGuardedBroker(t, accesstest.GuardAgainstAll())

	accesstest.PutUser(t, b.Access(), access.User{Name: "any", IsSuper: true})

	if err := usesOfListeners["AMQP"](t, b, "any-secret"); err != nil {
		t.Error(err)
	}
}

func TestABrokerWithoutUsersTellsWorkersThatTheAccessTopicIsMissing(t *testing.T) {
	topics, err := newAdmin(t, startBroker(t, t.TempDir(), nil)).ListTopicsWithInternal(t.Context(), access.DefaultTopic)

	if err != nil || !errors.Is(topics.Error(), kerr.UnknownTopicOrPartition) {
		t.Errorf("got %v, %v", topics.Error(), err)
	}
}
