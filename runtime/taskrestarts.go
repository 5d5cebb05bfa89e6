package runtime

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The keys of automatic restarts. Kafka Connect has none like them. In the worker's configuration they are defaults for
// all connectors.
const (
	restartAttemptsKey = "errors.restart.max.attempts"
	restartDelayKey    = "errors.restart.delay.ms"
	restartMaxDelayKey = "errors.restart.delay.max.ms"
)

// RestartKeys returns the configuration keys of automatic restarts.
func RestartKeys() []connectapi.ConfigKey {
	keys := []connectapi.ConfigKey{
		{
			Name:    restartAttemptsKey,
			Default: new("20"),
			Min:     new(0.0),
			Display: "Most Automatic Restarts",
			Doc: "How often a failed task is restarted by itself; 0: never. A minute of running resets the count. " +
				"A record that cannot be handled is not tried again, and a server that cannot be reached is tried without limit.",
		},
		{
			Name:    restartDelayKey,
			Default: new("1000"),
			Min:     new(1.0),
			Display: "First Delay of Automatic Restarts",
			Doc:     "Time (ms) before the first automatic restart; it doubles with each. Less than 100 counts as 100.",
		},
		{
			Name:    restartMaxDelayKey,
			Default: new("60000"),
			Min:     new(1.0),
			Display: "Longest Delay of Automatic Restarts",
			Doc:     "Longest time (ms) between two automatic restarts. Less than 100 counts as 100.",
		},
	}

	for i := range keys {
		keys[i].Type = connectapi.LongConfig
		keys[i].Importance = connectapi.Medium
		keys[i].Group = "Error Handling"
		keys[i].Width = connectapi.MediumWidth
	}
	return keys
}

// restartPolicy is how often, and how soon, failed tasks of a connector are started again.
type restartPolicy struct {
	maxAttempts int
	firstDelay  time.Duration
	maxDelay    time.Duration
}

// newRestartPolicy reads a connector's validated configuration. Keys that it does not have come from the worker's.
func newRestartPolicy(connector, worker map[string]string) restartPolicy {
	values := map[string]int64{}
	for _, key := range RestartKeys() {
		for _, text := range []string{*key.Default, worker[key.Name], connector[key.Name]} {
			if n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64); err == nil {
				values[key.Name] = n
			}
		}
	}

	return restartPolicy{
		maxAttempts: int(values[restartAttemptsKey]),
		firstDelay:  restartDelay(values[restartDelayKey]),
		maxDelay:    restartDelay(values[restartMaxDelayKey]),
	}
}

// restartDelay returns a configured delay. It is never so short that failing tasks keep the CPUs busy, and never so
// long that it overflows.
func restartDelay(ms int64) time.Duration {
	const shortest, longest = 100, math.MaxInt32
	return time.Duration(min(max(ms, shortest), longest)) * time.Millisecond
}

// permanentError is an error that comes again until the configuration is changed.
type permanentError struct{ error }

func (e *permanentError) Unwrap() error { return e.error }

// isPermanent reports whether a task would end with the same error if it were started again. That is so if a record is
// at fault, or what the runtime itself reads of the configuration. If a plugin calls the configuration wrong, the cause
// may be elsewhere, such as a missing grant in a database, and go away.
func isPermanent(err error) bool {
	kind := connectapi.KindOf(err)
	return kind == connectapi.Data || kind == connectapi.EndOfInput || errors.As(err, new(*permanentError))
}

// isUnreachable reports whether the other system could not be reached. An outage may last for any time, and a task that has
// given up meanwhile would need somebody to start it again.
func isUnreachable(err error) bool { return connectapi.KindOf(err) == connectapi.NotConnected }

// planRestart plans the automatic restart of a task that has failed, and returns what happens next as a sentence for
// the user.
func (r *Runner) planRestart(t *task, err error) string {
	policy := newRestartPolicy(t.spec.Connector, r.rt.cfg.Defaults)
	retry := r.taskRetries[t.id]
	retry.backoff.First, retry.backoff.Max = policy.firstDelay, policy.maxDelay
	hasWorked := !t.openedAt.IsZero() && time.Since(t.openedAt) >= healthyAfter
	if hasWorked {
		retry.reset()
	}
	retry.next = time.Time{}
	defer func() { r.taskRetries[t.id] = retry }()

	switch {
	case isPermanent(err):
		return "It is not restarted by itself: that would end the same way. Fix the cause, then restart the task."
	case policy.maxAttempts == 0:
		return "It is not restarted by itself (" + restartAttemptsKey + "=0)."
	case isUnreachable(err):
		retry.outages++
		return fmt.Sprintf("It is restarted in %v, and so on until it works.", retry.plan(0))
	case retry.attempts-retry.outages >= policy.maxAttempts:
		return fmt.Sprintf("It is not restarted by itself any more, after %d times (%s).", policy.maxAttempts, restartAttemptsKey)
	}

	delay := retry.plan(connectapi.AsError(err).RetryAfter)
	return fmt.Sprintf("It is restarted in %v (automatic restart %d of %d).",
		delay, retry.attempts-retry.outages, policy.maxAttempts)
}

// isRestartDue reports whether a failed task is to be started again now.
func (r *Runner) isRestartDue(id int) bool {
	retry := r.taskRetries[id]
	return !retry.next.IsZero() && !retry.mustWait()
}
