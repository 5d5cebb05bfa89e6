package mqtt

import (
	"cmp"
	"time"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

// ListenerName is the name of the listener in settings, metrics and the audit log.
const ListenerName = "MQTT"

// Backend holds the parts of the broker that the server uses.
type Backend struct {
	Store     store.API
	State     *State
	Topics    *topic.Registry
	Access    *access.Store
	Meter     serving.Meter
	Producers *producers.Tracker // may be nil
}

// Config is the configuration of a server. Zero values mean the defaults stated.
type Config struct {
	serving.Config // without a certificate, TLS is refused

	TopicMap          TopicMap
	DefaultPartitions int32 // of a mapped topic that has to be created; default 1

	AllowsPlainPasswords bool     // passwords are accepted without TLS
	WebSocketOrigins     []string // of the web pages that may connect, besides the listener's own; * for all

	MaxPacketBytes   int           // default 1 MiB
	MaxInflight      int           // messages of QoS 1 and 2, in each direction; default 256
	MaxKeepAlive     time.Duration // default one hour
	MaxSessionExpiry time.Duration // default 7 days
	MaxSessions      int           // that are stored; default 5 million
	MaxSubscriptions int           // of one session; default 10,000
	MaxFilters       int           // see filterIndex.size; default 4 million
	MaxQueued        int64         // links of one filter; default one million
	MaxRetainedBytes int64         // default 128 MiB
	Memory           int64         // see budgets; default 256 MiB

	RestartGrace  time.Duration // until the wills of clients are published that a restart has cut off; default 30 s
	StallTimeout  time.Duration // for a client to read what it is sent, or to send the rest of a large packet; default 30 s
	SweepInterval time.Duration // default 30 s
}

func (c Config) withDefaults(users *access.Store) Config {
	c.Config = c.Config.WithDefaults(users)
	c.DefaultPartitions = cmp.Or(c.DefaultPartitions, 1)
	c.MaxPacketBytes = cmp.Or(c.MaxPacketBytes, 1<<20)
	c.MaxInflight = cmp.Or(c.MaxInflight, 256)
	c.MaxKeepAlive = cmp.Or(c.MaxKeepAlive, time.Hour)
	c.MaxSessionExpiry = cmp.Or(c.MaxSessionExpiry, 7*24*time.Hour)
	c.MaxSessions = cmp.Or(c.MaxSessions, 5_000_000)
	c.MaxSubscriptions = cmp.Or(c.MaxSubscriptions, 10_000)
	c.MaxFilters = cmp.Or(c.MaxFilters, 4_000_000)
	c.MaxQueued = cmp.Or(c.MaxQueued, 1_000_000)
	c.MaxRetainedBytes = cmp.Or(c.MaxRetainedBytes, 128<<20)
	c.Memory = cmp.Or(c.Memory, 256<<20)
	c.RestartGrace = cmp.Or(c.RestartGrace, 30*time.Second)
	c.StallTimeout = cmp.Or(c.StallTimeout, 30*time.Second)
	c.SweepInterval = cmp.Or(c.SweepInterval, 30*time.Second)
	return c
}

// The limits that have no setting.
const (
	maxTopicBytes       = 4096 // of a name or a filter
	maxLevels           = 32
	maxClientIDBytes    = 1024
	maxConnectBytes     = 128 << 10
	maxUserProperties   = 32
	maxPropertyBytes    = 16 << 10 // of the user properties of a message together
	maxFiltersOfPacket  = 1000
	maxSubscriptionText = 1 << 20 // of the filters of a session together
	maxAliases          = 64      // in each direction
	maxGroups           = 10_000
)
