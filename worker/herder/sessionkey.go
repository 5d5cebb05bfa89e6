package herder

import (
	"context"
	"fmt"
	"time"

	"github.com/penstockio/penstock/worker/peer"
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

// fenceAndRenewKey writes a new session key if there is none, or if the present one has expired or does not fit the
// configuration. The leader calls it after each rebalance, when the key expires, and some time after a failure. It does not wait.
//
// Even if no new key is needed, this acquires the right to write configurations. So an earlier leader that does
// not know yet that this worker leads now loses the right at once.
func (h *Herder) fenceAndRenewKey() {
	go func() {
		ctx, cancel := context.WithTimeout(h.loop.ctx, sessionKeyTimeout)
		defer cancel()

		var next time.Time
		err := h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) (err error) {
			next, err = h.writeSessionKeyIfDue(ctx, w)
			return err
		})
		if err != nil {
			if h.loop.isStopping() {
				return
			}
			h.log.Warn("checking the group's session key failed, trying again", "error", err, "in", sessionKeyRetryWait)
			next = time.Now().Add(sessionKeyRetryWait)
		}
		h.loop.post(func() { h.scheduleKeyRenewal(next) })
	}()
}

// writeSessionKeyIfDue writes a new key if one is needed. It returns when that has to be checked again.
func (h *Herder) writeSessionKeyIfDue(ctx context.Context, w *topics.ConfigWriter) (next time.Time, err error) {
	signing := h.cfg.Signing
	key, _ := h.cfg.Configs.SessionKey()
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
func (h *Herder) scheduleKeyRenewal(at time.Time) {
	if h.keyRenewal != nil {
		h.keyRenewal.Stop()
	}
	h.keyRenewal = time.AfterFunc(time.Until(at)+sessionKeyTimerMargin, func() {
		if h.membership.leads() {
			h.fenceAndRenewKey()
		}
	})
}

// Signer returns how the group signs calls between workers. Its key has no secret if none has been read yet.
func (h *Herder) Signer() peer.Signer {
	key, _ := h.cfg.Configs.SessionKey()
	return peer.Signer{Signing: h.cfg.Signing, Key: key}
}
