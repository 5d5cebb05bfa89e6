package herder

import (
	"context"
	"time"

	"github.com/penstockio/penstock/worker/topics"
)

// Times of the renewal of session keys.
const (
	sessionKeyTimeout   = 30 * time.Second // for one attempt
	sessionKeyRetryWait = time.Minute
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
		err := h.writeGate.writeAsLeader(ctx, func(ctx context.Context, w *topics.ConfigWriter) error {
			next = h.writeSessionKeyIfDue(ctx, w)
			return nil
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
func (h *Herder) writeSessionKeyIfDue(ctx context.Context, w *topics.ConfigWriter) (next time.Time) {
	signing := h.cfg.Signing
	key, _ := h.cfg.Configs.SessionKey()
	if expires := signing.Expires(key); time.Now().Before(expires) {
		return expires
	}

	key = signing.NewKey(time.Now())
	if err := w.PutSessionKey(ctx, key); err != nil {
		if !h.loop.isStopping() {
			h.log.Warn("writing a new session key failed, trying again", "error", err, "in", sessionKeyRetryWait)
		}
		return time.Now().Add(sessionKeyRetryWait)
	}
	return signing.Expires(key)
}

// scheduleKeyRenewal has the key renewed at a certain time, if this worker leads then.
func (h *Herder) scheduleKeyRenewal(at time.Time) {
	if h.keyRenewal != nil {
		h.keyRenewal.Stop()
	}
	h.keyRenewal = time.AfterFunc(time.Until(at)+time.Millisecond, func() {
		if h.membership.leads() {
			h.fenceAndRenewKey()
		}
	})
}
