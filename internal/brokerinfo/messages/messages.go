package messages

import (
	"context"
	"fmt"
	"time"
)

// Finder finds the messages of a broker. It checks no ACLs, but asks the functions that it is given.
type Finder interface {
	// Find returns a page of the messages of a topic.
	Find(ctx context.Context, topic string, q Query) (Page, error)

	// Show returns the whole message at a location, and the part of its trace that is about visible groups.
	Show(ctx context.Context, topic, location string, isVisibleGroup func(string) bool) (Details, error)

	// Parked returns a page of the parked messages of the visible topics. Of the query it takes State, Limit and Cursor.
	Parked(ctx context.Context, q Query, isVisibleTopic func(string) bool) (Page, error)

	// Decide decides on a parked message in the name of a user. It returns when that is durable.
	Decide(ctx context.Context, topic, location string, d Decision, user string) error
}

// MaxLimit is the size of the largest page.
const MaxLimit = 200

// Query selects messages. With an ID or a Key the newest come first, and otherwise the oldest.
type Query struct {
	ID, Key   string
	From, To  time.Time // of the store time, both inclusive; zero: no bound
	Partition *int32
	State     string // of parked messages: Delayed, Undecided or Abandoned; empty: all
	Limit     int
	Cursor    string // Page.Next of the same query
}

// The states of a message.
const (
	Published = "published"
	Delayed   = "delayed"   // it waits for its time, or for its topic to be opened for writing
	Undecided = "undecided" // it waits for the end of its transaction
	Abandoned = "abandoned" // the same, but producers are no longer asked
)

// Page is a page of messages. It may be short, or empty, although another one follows.
type Page struct {
	Items []Message `json:"items"`
	Next  string    `json:"next,omitempty"` // the cursor of the next page

	// Unindexed is how many offsets the search has left out, because the index has not reached them yet.
	Unindexed int64 `json:"unindexed,omitempty"`

	// Trace says what became of an id for which no message was found.
	Trace []Event `json:"trace,omitempty"`
}

// Message is a message. In a page it has no properties, and only the beginning of its body.
type Message struct {
	Topic    string `json:"topic"`
	Location string `json:"location"` // partition:offset, or the handle of a parked message
	State    string `json:"state"`

	ID    string   `json:"id"`
	Type  string   `json:"type"` // NORMAL, FIFO, DELAY or TRANSACTION
	Tag   string   `json:"tag,omitempty"`
	Keys  []string `json:"keys,omitempty"`
	Group string   `json:"group,omitempty"` // the message group, or the key of a Kafka producer's record

	StoreTime time.Time `json:"store_time"`
	BornTime  time.Time `json:"born_time"`
	BornHost  string    `json:"born_host,omitempty"`
	DeliverAt time.Time `json:"deliver_at,omitzero"`

	// Of a transactional message that is parked.
	Checks    int       `json:"checks,omitempty"`
	NextCheck time.Time `json:"next_check,omitzero"`
	DropAt    time.Time `json:"drop_at,omitzero"`

	TraceContext string            `json:"trace_context,omitempty"`
	Properties   map[string]string `json:"properties,omitempty"`

	Body     string `json:"body"`
	IsBase64 bool   `json:"base64,omitempty"` // the body is no UTF-8
	Bytes    int    `json:"bytes"`            // of the whole body
	IsCut    bool   `json:"cut,omitempty"`    // a text is only a beginning, or keys or properties are missing
}

// Details is a message with its trace.
type Details struct {
	Message
	IsTraced   bool    `json:"traced"` // the topic has rocketmq.trace=true now
	Trace      []Event `json:"trace"`
	IsTraceCut bool    `json:"trace_cut,omitempty"` // older events are missing
}

// Event is something that has happened to a message.
type Event struct {
	Time    time.Time `json:"time"`
	Event   string    `json:"event"`
	Group   string    `json:"group,omitempty"`
	Lane    string    `json:"lane,omitempty"`
	Attempt int       `json:"attempt,omitempty"`
	Client  string    `json:"client,omitempty"`
	User    string    `json:"user,omitempty"`
	Address string    `json:"address,omitempty"`
}

// Decision is what can be done with a parked message.
type Decision string

// The decisions. Each is the last part of the path of its request.
const (
	Commit   Decision = "commit"
	Rollback Decision = "rollback"
	Recall   Decision = "recall"
)

// ErrorKind says whose fault an Error is.
type ErrorKind int

// The kinds of errors.
const (
	Invalid ErrorKind = iota
	NotFound
	Conflict
	Unavailable // now, or within the time that a search may take
)

// Error is an error whose text is meant for the user.
type Error struct {
	Kind ErrorKind
	Text string
}

func (e *Error) Error() string { return e.Text }

// Errorf returns an *Error.
func Errorf(kind ErrorKind, format string, a ...any) error {
	return &Error{kind, fmt.Sprintf(format, a...)}
}
