package herder

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/worker/topics"
)

// Times of the renewal of session keys.
const (
	sessionKeyTimeout   = 30 * time.Second // for one attempt
	sessionKeyRetryWait = time.Minute

	// A key expires by the wall clock, but timers follow the monotonic clock. The margin keeps the timer from firing
	// just before the key has expired.
	sessionKeyTimerMargin = time.Millisecond
)

// sessionKeys renews the key with which workers sign their calls to each other, and verifies such calls.
type sessionKeys struct {
	configs *topics.Config
	signing peer.Signing
	isAlone bool // no other worker can join, so there is no key, which the config topic would have in clear

	log        *slog.Logger
	loop       *eventLoop
	membership *membership
	writeGate  *writeGate

	keyRenewal *time.Timer // belongs to the goroutine of loop; set while this worker leads
}

// fenceAndRenewKey writes a new session key if there is none, or if the present one has expired or does not fit the
// configuration. The leader calls it after each rebalance, when the key expires, and some time after a failure. It does not wait.
//
// Even if no new key is needed, this acquires the right to write configurations. So an earlier leader that does
// not know yet that this worker leads now loses the right at once.
func (k *sessionKeys) fenceAndRenewKey() {
	go func() {
		ctx, cancel := context.WithTimeout(k.loop.ctx, sessionKeyTimeout)
		defer cancel()

		var next time.Time
		err := k.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) (err error) {
			next, err = k.writeSessionKeyIfDue(ctx, w)
			return err
		})
		if err != nil {
			if k.loop.isStopping() {
				return
			}
			k.log.Warn("checking the group's session key failed, trying again", "error", err, "in", sessionKeyRetryWait)
			next = time.Now().Add(sessionKeyRetryWait)
		}
		k.loop.post(func() { k.scheduleKeyRenewal(next) })
	}()
}

// writeSessionKeyIfDue writes a new key if one is needed. It returns when that has to be checked again.
func (k *sessionKeys) writeSessionKeyIfDue(ctx context.Context, w *topics.ConfigWriter) (next time.Time, err error) {
	if k.isAlone {
		return time.Now().Add(24 * time.Hour), nil
	}

	signing := k.signing
	key, _ := k.configs.SessionKey()
	if expires := signing.Expires(key); time.Now().Before(expires) {
		return expires, nil
	}

	key = signing.NewKey(time.Now())
	if err := w.PutSessionKey(ctx, key); err != nil {
		return time.Time{}, fmt.Errorf("writing a new session key: %w", err)
	}
	return signing.Expires(key), nil
}

// scheduleKeyRenewal has the key renewed at a certain time, if this worker leads then.
func (k *sessionKeys) scheduleKeyRenewal(at time.Time) {
	if k.keyRenewal != nil {
		k.keyRenewal.Stop()
	}
	k.keyRenewal = time.AfterFunc(time.Until(at)+sessionKeyTimerMargin, func() {
		if k.membership.leads() {
			k.fenceAndRenewKey()
		}
	})
}

// Signer returns how the group signs calls between workers. Its key has no secret if none has been read yet.
func (k *sessionKeys) Signer() peer.Signer {
	key, _ := k.configs.SessionKey()
	return peer.Signer{Signing: k.signing, Key: key}
}

// verifySignature returns an error unless a request was signed by a worker of the group.
func (k *sessionKeys) verifySignature(signed peer.SignedBody) error {
	if k.isAlone { // a data directory that was moved still has its former key
		return errs.Errorf(errs.Invalid, "this worker has no others, so it takes no calls of workers")
	}
	key, _ := k.configs.SessionKey()
	return k.signing.Verify(key, signed)
}
