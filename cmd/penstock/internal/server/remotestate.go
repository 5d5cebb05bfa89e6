package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker"
)

// keyVariable has the key for sealed secrets of a data directory in an object store.
const keyVariable = "PENSTOCK_SECRETS_KEY"

// outagePatience is how long a command waits for an object store that is away. A sync that follows its source waits for ever.
const outagePatience = time.Minute

// remoteState is a data directory in an object store. The server runs in a temporary folder, into which it is downloaded.
type remoteState struct {
	settings *Settings
	store    *broker.StateStore
	notes    io.Writer

	holder    broker.LeaseHolder // this process
	isStandby bool               // it waits for as long as another run lives
	mayCreate bool               // an empty store is no error

	folder       string
	removeFolder func()
	keyring      *providers.Keyring

	lease        *broker.Lease                 // nil for a copy
	broker       atomic.Pointer[broker.Broker] // nil until it runs
	isAway       atomic.Bool
	emptiesAtEnd atomic.Bool
}

func newRemoteState(s *Settings, notes io.Writer) (*remoteState, error) {
	store, err := broker.OpenStateStore(s.values["data-dir"])
	if err != nil {
		return nil, exit.UsageErrorf("the data directory is a URL, but no usable one: %v", err)
	}
	return &remoteState{settings: s, store: store, notes: notes}, nil
}

func describeProcess(command string) string {
	host, _ := os.Hostname() // it is only for messages
	return fmt.Sprintf("%s on %.100s, process %d", command, host, os.Getpid())
}

func describeHolder(h broker.LeaseHolder) string {
	text := fmt.Sprintf("%s, since %s", h.Name, h.Since.Format(time.RFC3339))
	if h.Address != "" {
		text += ", with its REST API at " + h.Address
	}
	return text
}

func (r *remoteState) notef(format string, args ...any) { fmt.Fprintf(r.notes, format+"\n", args...) }

// prepare makes the temporary folder, and has a server run there.
func (r *remoteState) prepare(server *pipelineclient.PreparedServer) (err error) {
	if r.folder, r.removeFolder, err = client.MakeTemporaryFolder("", "penstock-state-*"); err != nil {
		return fmt.Errorf("making a temporary folder: %w. Set TMPDIR to a folder that you may write to", err)
	}
	if err := errors.Join(os.Mkdir(r.folder, 0o700), r.readKey(), r.limitSessions()); err != nil {
		r.removeFolder()
		return err
	}

	s := r.settings
	s.remoteState, s.values["data-dir"] = r, r.folder
	server.Folder, server.Store, server.Run, server.RunOnCopy = r.folder, r, r.run, r.runOnCopy
	return nil
}

// readKey reads the key for sealed secrets, if there is one. The key of the variable stays in memory, since a killed run
// would leave a file behind. Plugins and references don't get the variable.
func (r *remoteState) readKey() (err error) {
	key, file := os.Getenv(keyVariable), r.settings.values["secrets.key.file"]
	delete(r.settings.values, "secrets.key")
	_ = os.Unsetenv(keyVariable) // it fails only for an invalid name

	switch {
	case key != "" && file != "":
		return exit.UsageErrorf("both %s and secrets.key.file are set: remove one", keyVariable)
	case key != "":
		if r.keyring, err = providers.ParseKeyring(keyVariable, key); err != nil {
			return exit.UsageErrorf("%s must be 32 bytes in base64, such as from openssl rand -base64 32", keyVariable)
		}
	case file != "":
		if r.keyring, err = providers.ReadKeyring(file); err != nil {
			return err
		}
	default:
		return nil
	}
	r.holder.KeyID = r.keyring.KeyIDs()[0]
	return nil
}

// limitSessions refuses a session timeout with which plugins could write after the end of the lease. After the
// last check of the lease, the membership lasts for one session timeout, and a plugin may write for another.
func (r *remoteState) limitSessions() error {
	const key = "session.timeout.ms"
	limit := (broker.LeaseTerm / 3).Milliseconds()
	if ms, err := strconv.ParseInt(r.settings.WorkerValue(key), 10, 64); err == nil && ms > limit {
		return exit.UsageErrorf("with a data directory in an object store, %s must be at most %d", key, limit)
	}
	return nil
}

// check returns an error unless this command can use what the last holder has left.
func (r *remoteState) check(last *broker.LeaseHolder) error {
	switch {
	case last == nil && !r.mayCreate:
		return exit.Errorf(exit.NotFound, "the data directory %s does not exist", r.store.URL())
	case last == nil || last.KeyID == "" || slices.Contains(r.keyring.KeyIDs(), last.KeyID):
		return nil
	}

	found := "none is given"
	if r.keyring != nil {
		found = "the given key is " + r.holder.KeyID
	}
	return fmt.Errorf("the secrets in %s are sealed with the key %s, but %s. Set %s or secrets.key.file to that key. "+
		"If it is lost, empty the prefix and run penstock sync with --adopt", r.store.URL(), last.KeyID, found, keyVariable)
}

func (r *remoteState) acquire(ctx context.Context, check func(*broker.LeaseHolder) error) (*broker.Lease, error) {
	return r.store.Acquire(ctx, broker.LeaseOptions{
		Holder: r.holder,
		Check:  check,
		OnWait: func(h broker.LeaseHolder) {
			r.notef("Another run has not released %s: %s. If it is dead, this run takes over in 40 s.",
				r.store.URL(), describeHolder(h))
		},
		OnKept: func(err error) {
			r.notef("Warning: the lease of %s can't be released, so the next run waits for 40 s: %v. "+
				"Check that the credentials allow deleting objects, or the prefix grows with each run.", r.store.URL(), err)
		},
		OnVersioned: func() {
			r.notef("Warning: the bucket of %s has versioning, so it keeps every row that passes through the pipeline, and "+
				"each start gets slower. Use a bucket without versioning, or %s.", r.store.URL(), r.store.VersionsRemedy())
		},
		OnLive: func(h broker.LeaseHolder) error {
			if !r.isStandby {
				return fmt.Errorf("another run uses %s: %s. Wait for it, or stop it", r.store.URL(), describeHolder(h))
			}
			r.settings.probes.noteStandby()
			r.notef("That run is alive, so this one waits as a standby.")
			return nil
		},
	})
}

// noteKeptVersions tells the user that a bucket with versioning keeps the deleted state as older versions.
func (r *remoteState) noteKeptVersions() {
	if r.store.KeepsVersions() {
		r.notef("The bucket has versioning, so it still keeps the deleted objects of %s as noncurrent versions, with rows of your "+
			"tables. Delete those versions, or %s.", r.store.URL(), r.store.VersionsRemedy())
	}
}

// run acquires the lease, downloads the data directory, and runs the server until ctx ends or the lease is lost.
func (r *remoteState) run(ctx context.Context) (err error) {
	defer r.removeFolder()
	if r.lease, err = r.acquire(ctx, r.check); err != nil {
		return unlessEnded(ctx, err)
	}
	r.settings.probes.noteStarting()
	r.settings.giveUpUsedDefaultPorts() // another program may have taken one while this run was a standby
	defer func() {
		if err != nil || !r.emptiesAtEnd.Load() {
			r.lease.Release()
		} else if err = r.lease.Erase(context.WithoutCancel(ctx)); err == nil {
			r.notef("The data directory in %s is deleted.", r.store.URL())
			r.noteKeptVersions()
		}
	}()
	if err := broker.Download(ctx, r.lease, r.folder); err != nil {
		return unlessEnded(ctx, fmt.Errorf("downloading the data directory: %w", err))
	}

	running, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	var watchErr error
	watching.Go(func() {
		defer stop()
		watchErr = r.watch(running)
	})

	err = runNode(running, r.settings, serverParts)
	stop()
	watching.Wait()
	return errors.Join(watchErr, err)
}

// unlessEnded returns nil if the user has stopped the command, and otherwise an error.
func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// watch prints a note when uploads begin to fail, and when they work again. It returns an error if the server has to stop.
func (r *remoteState) watch(ctx context.Context) error {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()

	var awaySince time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.lease.Lost():
			return r.lease.Check()
		case <-ticker.C:
		}

		err := r.lease.Check()
		if b := r.broker.Load(); b != nil {
			err = b.CheckUploads()
		}
		r.isAway.Store(err != nil)
		switch {
		case err == nil && !awaySince.IsZero():
			awaySince = time.Time{}
			r.notef("%s is back, and the pipeline goes on.", r.store.URL())
		case err != nil && awaySince.IsZero():
			awaySince = time.Now()
			r.notef("Warning: the targets get no changes until %s accepts uploads again: %v", r.store.URL(), err)
		case err != nil && !r.isStandby && time.Since(awaySince) > outagePatience:
			return fmt.Errorf("%s has accepted no upload for a minute: %w", r.store.URL(), err)
		}
	}
}

// forWorker returns what the worker beside a broker needs to know.
func (r *remoteState) forWorker(b *broker.Broker) *worker.RemoteState {
	if r.lease == nil {
		return &worker.RemoteState{Keyring: r.keyring}
	}

	r.broker.Store(b)
	b.ExemptFromUploadGate(r.settings.WorkerValue("status.storage.topic")) // each run reports its own states
	return &worker.RemoteState{Keyring: r.keyring, CheckLease: r.lease.Check, AwaitUpload: b.AwaitUpload}
}

// runOnCopy runs a server without effects on a download of the data directory. It takes no lease, so a run that has one goes on.
func (r *remoteState) runOnCopy(ctx context.Context, folder string) error {
	defer r.removeFolder()
	holder, err := r.store.Copy(ctx, folder, r.check)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	if holder != nil {
		r.notef("This is from the last upload of another run: %s.", describeHolder(*holder))
	}
	return runWithoutEffects(ctx, r.settings, folder)
}

// LiveRun implements [pipelineclient.StateStore].
func (r *remoteState) LiveRun(ctx context.Context) (string, error) {
	holder, err := r.store.LiveHolder(ctx)
	if holder == nil {
		return "", err
	}
	return describeHolder(*holder), nil
}

// IsAway implements [pipelineclient.StateStore].
func (r *remoteState) IsAway() bool { return r.isAway.Load() }

// EmptyAtEnd implements [pipelineclient.StateStore].
func (r *remoteState) EmptyAtEnd() { r.emptiesAtEnd.Store(true) }
