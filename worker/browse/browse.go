package browse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
)

const (
	// maxCalls is how many calls are served at once. Each may hold a list of all topics, or a fetch. Package rest lets
	// one user make three.
	maxCalls = 4

	// maxSearches is how many of them may be searches, which take the most time and memory. One user can make one.
	maxSearches = 2

	// maxPartitions is how many partitions an answer lists, and a search reads.
	maxPartitions = 1000
)

// Config is what a Browser needs.
type Config struct {
	Clients        *kafka.Clients
	WorkerGroup    string
	InternalTopics []string

	// NewReader returns what decodes records with the schemas that the caller in the context may read.
	NewReader func(context.Context) *convert.Reader
}

// Browser is safe for concurrent use. The context of each call has the caller's session. Errors may have a kind; see
// package errs.
type Browser struct {
	cfg             Config
	calls, searches *semaphore.Weighted
}

// New returns a browser. It connects for each call, and so needs no closing.
func New(cfg Config) *Browser {
	return &Browser{cfg: cfg, calls: semaphore.NewWeighted(maxCalls), searches: semaphore.NewWeighted(maxSearches)}
}

// Selection is a part of a sorted list.
type Selection struct {
	Text          string // that the names contain, in any case
	Offset, Limit int
}

// Matches reports whether a name has the text.
func (s Selection) Matches(name string) bool {
	return s.Text == "" || strings.Contains(strings.ToLower(name), strings.ToLower(s.Text))
}

// Cut returns the items from the offset on, up to the limit.
func Cut[T any](s Selection, items []T) []T {
	items = items[min(s.Offset, len(items)):]
	return items[:min(s.Limit, len(items))]
}

// withAdmin is withClient for those who need only kadm.
func withAdmin[T any](ctx context.Context, b *Browser, use func(*kadm.Client) (T, error)) (T, error) {
	return withClient(ctx, b, func(client *kgo.Client) (T, error) { return use(kadm.NewClient(client)) })
}

// withClient calls use with a client, when it is the call's turn.
func withClient[T any](ctx context.Context, b *Browser, use func(*kgo.Client) (T, error)) (result T, err error) {
	if err := b.calls.Acquire(ctx, 1); err != nil {
		return result, fmt.Errorf("waiting for other requests about topics and groups: %w", err)
	}
	defer b.calls.Release(1)

	owner := "" // new topics count for it
	if caller := access.FromContext(ctx); !caller.IsSuper() && caller.User != access.Anonymous {
		owner = caller.User
	}
	client, err := b.cfg.Clients.OwnedBy(owner).Raw("console")
	if err != nil {
		return result, err
	}
	defer client.Close()
	return use(client)
}

func (b *Browser) isInternal(topic string) bool {
	return slices.Contains(b.cfg.InternalTopics, topic) || topic == "__consumer_offsets" || topic == "__transaction_state"
}

// RefuseInternal returns an error for a topic that callers may neither read nor change.
func (b *Browser) RefuseInternal(topic string) error {
	if b.isInternal(topic) {
		return errs.Errorf(errs.Forbidden, "%s is an internal topic, which can't be read or changed here", topic)
	}
	return nil
}

func maySee(ctx context.Context, t access.ResourceType, name string) bool {
	return access.FromContext(ctx).IsAllowed(access.Describe, t, name)
}

// explain gives a broker's refusal the kind of error that it is for the caller. message is the broker's, and may be "".
func explain(err error, subject, message string) error {
	refusal, isRefusal := errors.AsType[*kerr.Error](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.GroupIDNotFound):
		return errs.Errorf(errs.NotFound, "there is no %s", subject)
	case errors.Is(err, kerr.TopicAlreadyExists):
		return errs.Errorf(errs.AlreadyExists, "the %s exists already", subject)
	case !isRefusal || refusal.Retriable:
		return fmt.Errorf("asking the broker about %s: %w", subject, err)
	case message == "":
		message = refusal.Description
	}
	return errs.Errorf(errs.Invalid, "the broker refuses that for %s: %s", subject, message)
}
