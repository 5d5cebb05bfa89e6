package rocketmq

import (
	"cmp"
	"crypto/tls"
	"errors"
	"time"

	"github.com/penstockio/penstock/broker/internal/drain"
	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/keyindex"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/trace"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/brokerinfo/producers"
)

// ListenerName is the name of the listener in settings, metrics and the audit log.
const ListenerName = "ROCKETMQ"

// Backend holds the parts of the broker that answer requests.
type Backend struct {
	Store       store.API
	Topics      *topic.Registry
	Groups      *group.Coordinator
	ShareGroups *sharegroup.Coordinator
	Parked      *parked.Coordinator
	Keys        *keyindex.Index
	Traces      *trace.Recorder
	Transit     *drain.Transit
	Access      *access.Store
	Meter       serving.Meter
	Producers   *producers.Tracker // may be nil
}

// Config is the configuration of a server. Zero values mean the defaults stated.
type Config struct {
	serving.Config

	SelfSigned   tls.Certificate // is shown if the operator has given no certificate
	MaxClockSkew time.Duration   // of the time in a signature; default 15 minutes

	// OpenAccessKey returns the secret of a user's access key. Default: none can be opened.
	OpenAccessKey func(user, sealed string) (string, error)

	MaxBodyBytes   int           // default 4 MiB
	RequestMemory  int64         // default 128 MiB
	ResponseMemory int64         // for messages on their way to consumers; default 64 MiB
	MaxSessions    int           // default 100,000
	MaxReceives    int           // that wait at once; default 20,000
	SessionTimeout time.Duration // without a heartbeat and a telemetry stream; default 30 s
	StallTimeout   time.Duration // for a piece of a request to arrive, or a message to be read; default 20 s
}

// WithDefaults returns the configuration with the defaults in the place of its zero values.
func (c Config) WithDefaults(users *access.Store) Config {
	c.ConnectionsPerUser = cmp.Or(c.ConnectionsPerUser, 2000)
	c.Config = c.Config.WithDefaults(users)
	if c.OpenAccessKey == nil {
		c.OpenAccessKey = func(string, string) (string, error) { return "", errors.New("the broker has no key for secrets") }
	}

	c.MaxClockSkew = cmp.Or(c.MaxClockSkew, 15*time.Minute)
	c.MaxBodyBytes = cmp.Or(c.MaxBodyBytes, 4<<20)
	c.RequestMemory = cmp.Or(c.RequestMemory, 128<<20)
	c.ResponseMemory = cmp.Or(c.ResponseMemory, 64<<20)
	c.MaxSessions = cmp.Or(c.MaxSessions, 100_000)
	c.MaxReceives = cmp.Or(c.MaxReceives, 20_000)
	c.SessionTimeout = cmp.Or(c.SessionTimeout, 30*time.Second)
	c.StallTimeout = cmp.Or(c.StallTimeout, 20*time.Second)
	return c
}
