package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/access"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

const (
	// accessSearchInterval is how often a worker without users looks whether their topic has appeared.
	accessSearchInterval = 3 * time.Second
	accessSearchTimeout  = 10 * time.Second
)

// AccessTopic says how a worker reads the users and rules from their topic. A worker needs that unless a broker in its process
// fills the store.
type AccessTopic struct {
	// IsRequired makes the worker create the topic if it is missing, and fail if it can't be read.
	IsRequired bool

	// BootstrapUser, if it is set, becomes a super user when there are no users. It needs IsRequired.
	BootstrapUser     string
	BootstrapPassword string

	// CheckOpen is called if the worker starts without users. It does not start if that returns an error.
	CheckOpen func() error
}

// accessLog is the access.Log in a table.
type accessLog struct{ *table.Table }

func (l accessLog) Append(ctx context.Context, records []access.Record) error {
	written := make([]table.Record, len(records))
	for i, r := range records {
		written[i] = table.Record{Key: []byte(r.Key), Value: r.Value}
	}
	return l.WriteApplied(ctx, written...)
}

// KnowsAccess reports whether the store of users and rules says what their topic does. Until then, it only seems to be open.
func (w *Worker) KnowsAccess() bool { return w.opts.AccessTopic == nil || w.hasReadAccess.Load() }

// followAccess returns when the users and rules are known, and keeps them up to date until stop is called. The caller has to
// call stop also after an error.
func (w *Worker) followAccess(ctx context.Context, admin *kadm.Client) (stop func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	var search sync.WaitGroup
	stop = func() {
		cancel()
		search.Wait()
		if t := w.accessTable.Load(); t != nil {
			t.Close()
		}
	}
	if w.opts.AccessTopic == nil {
		return stop, nil
	}

	if w.opts.AccessTopic.IsRequired || w.isAccessTopicVisible(ctx, admin) {
		return stop, w.openAccessTopic(ctx)
	}
	if err := errors.Join(ctx.Err(), w.opts.AccessTopic.CheckOpen()); err != nil {
		return stop, err
	}

	level := slog.LevelInfo
	if protocol := w.cfg.Properties["security.protocol"]; protocol != "" && !strings.EqualFold(protocol, "PLAINTEXT") {
		level = slog.LevelWarn // the cluster is protected, so its operator may expect that of the worker too
	}
	w.log.Log(ctx, level, "the REST interface asks for no login: the topic of users is missing, or this worker may not see it",
		"access.storage.topic", w.opts.Access.Topic())
	w.hasReadAccess.Store(true)
	search.Go(func() { w.awaitAccessTopic(ctx, admin) })
	return stop, nil
}

// isAccessTopicVisible reports whether the topic of users and rules exists, and the worker may see it. It asks until the cluster
// has answered, or ctx ends.
func (w *Worker) isAccessTopicVisible(ctx context.Context, admin *kadm.Client) bool {
	for {
		attemptCtx, cancel := context.WithTimeout(ctx, accessSearchTimeout)
		topics, err := admin.ListTopicsWithInternal(attemptCtx, w.opts.Access.Topic())
		cancel()
		if err == nil {
			err = topics.Error()
		}

		isHidden := errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.TopicAuthorizationFailed)
		if err == nil || isHidden {
			return !isHidden
		}
		w.log.Debug("looking for the topic of users and ACLs failed, trying again", "error", err)
		if !wait.Sleep(ctx, accessSearchInterval) {
			return false
		}
	}
}

// awaitAccessTopic opens the topic when somebody has created it.
func (w *Worker) awaitAccessTopic(ctx context.Context, admin *kadm.Client) {
	for isVisible := false; !isVisible; isVisible = w.isAccessTopicVisible(ctx, admin) {
		if !wait.Sleep(ctx, accessSearchInterval) {
			return
		}
	}

	w.hasReadAccess.Store(false)
	for {
		err := w.openAccessTopic(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		w.log.Error("the REST interface serves no requests until the users and ACLs are read, trying again", "error", err)
		if !wait.Sleep(ctx, accessSearchInterval) {
			return
		}
	}
}

// openAccessTopic reads the users and rules, and creates the first user if that is asked for.
func (w *Worker) openAccessTopic(ctx context.Context) error {
	store := w.opts.Access
	spec := table.Spec{
		Topic:           w.cfg.AccessTopic,
		ExactPartitions: true,
		Apply:           func(r *kgo.Record) { store.Apply(access.Record{Key: string(r.Key), Value: r.Value}) },
	}
	t, err := table.Open(ctx, w.clients, spec, w.logger("worker.topics"))
	if err != nil {
		return fmt.Errorf("reading the users and ACLs (access.storage.topic=%s; on a penstock broker the worker has to log in as "+
			"a super user for that): %w", spec.Topic.Name, err)
	}
	w.accessTable.Store(t)
	store.SetLog(accessLog{t})

	if user := w.opts.AccessTopic.BootstrapUser; user != "" {
		isCreated, err := store.Bootstrap(ctx, user, w.opts.AccessTopic.BootstrapPassword)
		if err != nil {
			return fmt.Errorf("creating the first user (bootstrap.user): %w", err)
		}
		if isCreated {
			w.log.Info("the first user was created", "user", user)
		} else {
			w.log.Info("bootstrap.user is ignored, since there are users already")
		}
	}

	// Whoever has created the topic wants access to be checked, even if super.users names the only users so far.
	store.EndOpenMode()
	w.hasReadAccess.Store(true)
	return nil
}

// accessProblem returns why the users and rules are not what their topic says, or why changes can't be audited.
func (w *Worker) accessProblem() error {
	if !w.KnowsAccess() {
		return fmt.Errorf("the users and ACLs in topic %s have not been read yet", w.opts.Access.Topic())
	}
	if t := w.accessTable.Load(); t != nil {
		return errors.Join(t.Problem(), w.opts.Access.Problem(), w.opts.Access.Audit().Problem())
	}
	return nil
}
