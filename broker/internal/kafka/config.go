package kafka

import (
	"time"

	"github.com/penstockio/penstock/internal/access/admission"
	"github.com/penstockio/penstock/internal/access/login"
	"github.com/penstockio/penstock/internal/access/servertls"
)

// Endpoint is the host and port at which clients find a broker.
type Endpoint struct {
	Host string
	Port int32
}

// Listener says how the clients of a listener log in, and what they can use.
type Listener struct {
	Name   string
	Limits Limits

	TLS            *servertls.Server    // nil: plain text
	Mechanisms     []string             // of SASL; none: clients are anonymous, or known by their certificates
	Logins         *login.Authenticator // may be nil without TLS and SASL
	MaxSessionTime time.Duration        // after which a client has to log in again; 0: no limit
}

// Limits limit what the clients of one listener can use.
type Limits struct {
	admission.Limits
	ConnectionsPerUser int // on all listeners together; anonymous clients are not counted

	RequestBytes  int32 // size of a request
	InFlight      int   // requests of one connection that are not answered yet
	InFlightBytes int64 // size of these requests together; a single request may be larger, but is then served alone

	LoginTimeout     time.Duration // for TLS and SASL together
	FailedLoginDelay time.Duration // before a failed login is answered
	HandshakeTimeout time.Duration // for the first request of a connection to arrive, or for each MiB of it
	RequestTimeout   time.Duration // for any later request to arrive, or for each MiB of it
	WriteTimeout     time.Duration // for the client to read 256 KiB of a response
	IdleTimeout      time.Duration // how long the client may send nothing while it waits for no response
}

// DefaultLimits returns the limits of a listener that sets none.
func DefaultLimits() Limits {
	return Limits{
		Limits:             admission.DefaultLimits(),
		ConnectionsPerUser: 2000,
		LoginTimeout:       10 * time.Second,
		FailedLoginDelay:   100 * time.Millisecond,
		RequestBytes:       100 << 20,
		InFlight:           64,
		InFlightBytes:      32 << 20,
		HandshakeTimeout:   30 * time.Second,
		RequestTimeout:     30 * time.Second,
		WriteTimeout:       time.Minute,
		IdleTimeout:        10 * time.Minute,
	}
}

// Config holds the settings of the server.
type Config struct {
	NodeID    int32
	ClusterID string
	DataDir   string // shown by DescribeLogDirs

	AutoCreateTopics       bool  // auto.create.topics.enable
	DefaultPartitions      int32 // num.partitions
	ClampReplicationFactor bool  // replication.factor.clamp: accept any replication factor, and keep one replica
	MaxFetchBytes          int   // fetch.max.bytes; 0: 64 MiB
	MaxOffsetMetadata      int   // offset.metadata.max.bytes; 0: no limit
	RequestMemory          int64 // queued.max.request.bytes; 0: 128 MiB

	BrokerSettings     []BrokerSetting                // shown by DescribeConfigs
	AdvertisedEndpoint func(listener string) Endpoint // returns where clients of a listener find this broker
}

// BrokerSetting is a setting of the broker as DescribeConfigs shows it.
type BrokerSetting struct {
	Name          string
	Value         string
	Default       string
	Type          int8 // numbered like topic.Type
	Documentation string
	IsSet         bool // by the user
}

const defaultMaxFetchBytes = 64 << 20
