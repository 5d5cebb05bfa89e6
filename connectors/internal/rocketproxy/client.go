package rocketproxy

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"time"

	mq "github.com/apache/rocketmq-clients/golang/v5/metadata"
	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/durationpb"
)

// maxResponseBytes is above RocketMQ's limit of 4 MiB for a message.
const maxResponseBytes = 16 << 20

// Options configure a client.
type Options struct {
	Address   string      // of a proxy, as host:port
	TLS       *tls.Config // nil: connections are not encrypted
	Namespace string

	AccessKey, SecretKey string
}

// Client calls the proxy that it was given, and those that the routes of topics name. It is safe for concurrent use.
type Client struct {
	ctx         context.Context
	options     Options
	id          string
	accessPoint *pb.Endpoints

	mu      sync.Mutex
	proxies map[string]pb.MessagingServiceClient // by address
}

// New returns a client that has not connected yet. Its connections are closed when ctx ends.
func New(ctx context.Context, options Options) (*Client, error) {
	host, portText, err := net.SplitHostPort(options.Address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, err
	}

	accessPoint := &pb.Endpoints{
		Scheme:    pb.AddressScheme_DOMAIN_NAME,
		Addresses: []*pb.Address{{Host: host, Port: int32(port)}},
	}
	if ip := net.ParseIP(host); ip.To4() != nil {
		accessPoint.Scheme = pb.AddressScheme_IPv4
	} else if ip != nil {
		accessPoint.Scheme = pb.AddressScheme_IPv6
	}
	return &Client{
		ctx:         ctx,
		options:     options,
		id:          "penstock@" + rand.Text(),
		accessPoint: accessPoint,
		proxies:     map[string]pb.MessagingServiceClient{},
	}, nil
}

// Resource returns the name of a topic or a group in the client's namespace.
func (c *Client) Resource(name string) *pb.Resource {
	return &pb.Resource{ResourceNamespace: c.options.Namespace, Name: name}
}

// Route returns the queues of a topic.
func (c *Client) Route(ctx context.Context, topic string) ([]*pb.MessageQueue, error) {
	proxy, err := c.Proxy(c.accessPoint)
	if err != nil {
		return nil, err
	}

	response, err := proxy.QueryRoute(ctx, &pb.QueryRouteRequest{Topic: c.Resource(topic), Endpoints: c.accessPoint})
	return response.GetMessageQueues(), Check(response.GetStatus(), err)
}

// Proxy returns the proxy for the endpoints of a queue's broker.
func (c *Client) Proxy(endpoints *pb.Endpoints) (pb.MessagingServiceClient, error) {
	address := c.options.Address
	if all := endpoints.GetAddresses(); len(all) > 0 {
		address = net.JoinHostPort(all[0].Host, strconv.Itoa(int(all[0].Port)))
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if proxy := c.proxies[address]; proxy != nil {
		return proxy, nil
	}

	transport := insecure.NewCredentials()
	if c.options.TLS != nil {
		transport = credentials.NewTLS(c.options.TLS)
	}
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(transport),
		grpc.WithPerRPCCredentials(signer{c}), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxResponseBytes)))
	if err != nil {
		return nil, err
	}

	context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	c.proxies[address] = pb.NewMessagingServiceClient(conn)
	return c.proxies[address], nil
}

// Announce tells a proxy the settings of a consumer, without which it delivers nothing. It keeps them until ctx ends.
func (c *Client) Announce(
	ctx context.Context, proxy pb.MessagingServiceClient, subscription *pb.Subscription, timeout time.Duration,
) error {
	stream, err := proxy.Telemetry(ctx)
	if err != nil {
		return err
	}

	_ = stream.Send(&pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: &pb.Settings{ // Recv gets the error
		ClientType:     pb.ClientType_SIMPLE_CONSUMER.Enum(),
		AccessPoint:    c.accessPoint,
		RequestTimeout: durationpb.New(timeout),
		PubSub:         &pb.Settings_Subscription{Subscription: subscription},
		UserAgent:      &pb.UA{Language: pb.Language_GOLANG, Version: mq.VersionValue},
	}}})
	response, err := stream.Recv()
	if err == nil && response.GetStatus() == nil {
		return nil
	}
	return Check(response.GetStatus(), err)
}

// signer adds the headers of the protocol to each call.
type signer struct{ *Client }

func (signer) RequireTransportSecurity() bool { return false }

func (s signer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	now := time.Now().UTC().Format("20060102T150405Z")
	headers := map[string]string{
		mq.LanguageKey: mq.LanguageValue,
		mq.ProtocolKey: mq.ProtocolValue,
		mq.VersionKey:  mq.VersionValue,
		mq.RequestID:   rand.Text(),
		mq.ClintID:     s.id,
		mq.NameSpace:   s.options.Namespace,
		mq.DateTime:    now,
	}

	if s.options.AccessKey != "" {
		mac := hmac.New(sha1.New, []byte(s.options.SecretKey))
		mac.Write([]byte(now))
		headers[mq.Authorization] = fmt.Sprintf("%s Credential=%s//%s, SignedHeaders=%s, Signature=%x",
			mq.EncryptHeader, s.options.AccessKey, mq.Rocketmq, mq.DateTime, mac.Sum(nil))
	}
	return headers, nil
}

// StatusError is a response of a proxy that reports a failure.
type StatusError struct{ *pb.Status }

func (e *StatusError) Error() string { return fmt.Sprintf("%s: %.500s", e.GetCode(), e.GetMessage()) }

// Check returns the error of a call, or else a [StatusError] unless the status is OK.
func Check(status *pb.Status, err error) error {
	if err == nil && status.GetCode() != pb.Code_OK {
		return &StatusError{status}
	}
	return err
}

// CodeOf returns the code of a [StatusError], and CODE_UNSPECIFIED for any other error.
func CodeOf(err error) pb.Code {
	if e, isStatus := errors.AsType[*StatusError](err); isStatus {
		return e.GetCode()
	}
	return pb.Code_CODE_UNSPECIFIED
}

// Receive passes on the messages of one poll, which may be none.
func Receive(
	ctx context.Context, proxy pb.MessagingServiceClient, request *pb.ReceiveMessageRequest, take func(*pb.Message),
) error {
	stream, err := proxy.ReceiveMessage(ctx, request)
	for err == nil {
		var response *pb.ReceiveMessageResponse
		if response, err = stream.Recv(); response.GetMessage() != nil {
			take(response.GetMessage())
		} else if status := response.GetStatus(); status != nil && status.Code != pb.Code_MESSAGE_NOT_FOUND {
			err = Check(status, nil)
		}
	}

	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
