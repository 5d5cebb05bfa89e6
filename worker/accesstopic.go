package worker

import (
	"cmp"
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

	"github.com/penstockio/penstock/internal/access"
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

	if w.opts.AccessTopic.IsRequired || w.hasAccessTopic(ctx, admin) {
		return stop, w.openAccessTopic(ctx)
	}
	if err := errors.Join(ctx.Err(), w.opts.AccessTopic.CheckOpen()); err != nil {
		return stop, err
	}

	level := slog.LevelInfo
	if protocol := w.cfg.Properties["security.protocol"]; protocol != "" && !strings.EqualFold(protocol, "PLAINTEXT") {
		level = slog.LevelWarn // the cluster is protected, so its operator may expect that of the worker too
	}
	w.log.Log(ctx, level, "the REST interface asks for no login, since the topic of users is missing",
		"access.storage.topic", w.opts.Access.Topic())
	w.hasReadAccess.Store(true)
	search.Go(func() { w.awaitAccessTopic(ctx, admin) })
	return stop, nil
}

// hasAccessTopic reports whether the topic of users and rules exists. It asks until the cluster has told, or ctx ends.
//
// A cluster that denies the question does not tell, and there may be users. So the worker is closed meanwhile.
func (w *Worker) hasAccessTopic(ctx context.Context, admin *kadm.Client) bool {
	for {
		attemptCtx, cancel := context.WithTimeout(ctx, accessSearchTimeout)
		topics, err := admin.ListTopicsWithInternal(attemptCtx, w.opts.Access.Topic())
		cancel()
		if err == nil {
			err = topics.Error()
		}

		switch {
		case err == nil, errors.Is(err, kerr.UnknownTopicOrPartition):
			w.isAccessDenied.Store(false)
			return err == nil
		case !errors.Is(err, kerr.TopicAuthorizationFailed):
			w.log.Debug("looking for the topic of users and ACLs failed, trying again", "error", err)
		case !w.isAccessDenied.Swap(true):
			w.hasReadAccess.Store(false)
			w.log.Error(w.AccessDenial().Error())
		}
		if !wait.Sleep(ctx, accessSearchInterval) {
			return false
		}
	}
}

// AccessDenial returns an error that names the missing ACL while the worker is denied the topic of users and rules.
func (w *Worker) AccessDenial() error {
	if !w.isAccessDenied.Load() {
		return nil
	}
	return fmt.Errorf("the worker serves no requests, since it may not see whether there are users: %s", w.accessACL())
}

func (w *Worker) accessACL() string {
	return fmt.Sprintf("its principal needs the ACL Describe on the topic %s (access.storage.topic), and Read and Write if that "+
		"exists. On a penstock broker it has to log in as a super user", w.opts.Access.Topic())
}

// awaitAccessTopic opens the topic when somebody has created it.
func (w *Worker) awaitAccessTopic(ctx context.Context, admin *kadm.Client) {
	for wait.Sleep(ctx, accessSearchInterval) && !w.hasAccessTopic(ctx, admin) && ctx.Err() == nil {
		w.hasReadAccess.Store(true) // a denial may have ended
	}
	if ctx.Err() != nil {
		return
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
		return fmt.Errorf("the worker can't read the users and ACLs (%s): %w", w.accessACL(), err)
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
		return cmp.Or(w.AccessDenial(), fmt.Errorf("the users and ACLs in topic %s have not been read yet", w.opts.Access.Topic()))
	}
	if t := w.accessTable.Load(); t != nil {
		return errors.Join(t.Problem(), w.opts.Access.Problem(), w.opts.Access.Audit().Problem())
	}
	return nil
}
