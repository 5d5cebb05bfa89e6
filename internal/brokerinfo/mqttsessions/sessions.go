package mqttsessions

import (
	"context"
	"errors"
	"time"
)

// Admin shows and ends the sessions of a broker. It checks no ACLs.
type Admin interface {
	// Sessions returns up to limit of the sessions whose client ids have a prefix, sorted by client id and user, from one on.
	Sessions(prefix string, from Key, limit int) ([]Session, error)

	// Session describes a session with its subscriptions, and with the messages that wait for it.
	Session(ctx context.Context, k Key) (Session, error)

	// Disconnect ends the connection of a session, if it has one.
	Disconnect(ctx context.Context, k Key) error

	// Delete ends a session with its connection, its subscriptions and the messages that wait for it.
	Delete(ctx context.Context, k Key) error
}

// ErrNoSession is returned for a session that does not exist.
var ErrNoSession = errors.New("there is no such MQTT session")

// MaxCounted is up to how many messages that wait are counted.
const MaxCounted = 10_000

// Key identifies a session.
type Key struct {
	ClientID string `json:"client_id"`
	User     string `json:"user"`
}

// Session describes a session.
type Session struct {
	Key
	IsPersistent bool      `json:"persistent"`
	Expires      time.Time `json:"expires,omitzero"` // zero while it is connected

	// These are set only while it is connected.
	IsConnected      bool      `json:"connected"`
	ConnectedAt      time.Time `json:"connected_at,omitzero"`
	Address          string    `json:"address,omitempty"`
	Version          string    `json:"version,omitempty"`
	KeepAliveSeconds int       `json:"keep_alive_seconds,omitempty"`

	// A list does not have these.
	Inflight      int            `json:"inflight,omitempty"`
	Waiting       int            `json:"waiting,omitempty"` // up to MaxCounted, without those of shared subscriptions
	Subscriptions []Subscription `json:"subscriptions,omitzero"`
}

// Subscription describes a subscription.
type Subscription struct {
	Filter  string `json:"filter"`
	QoS     int    `json:"qos"`
	Waiting int    `json:"waiting,omitempty"` // of a shared subscription: for its whole group, up to MaxCounted
}

// Page is a page of sessions.
type Page struct {
	Items []Session `json:"items"`
	Next  string    `json:"next,omitempty"` // the cursor of the next page
}
