package policy

import (
	"math"
	"strconv"
	"strings"
	"time"
)

const (
	retryTimeoutKey  = "errors.retry.timeout"
	retryMaxDelayKey = "errors.retry.delay.max.ms"

	noRetryTimeout       = -time.Millisecond
	defaultMaxRetryDelay = time.Minute
	minRetryDelay        = 100 * time.Millisecond // with shorter pauses, failing tasks keep the CPUs busy
)

// Retry configures how a task tries again after errors that may go away.
type Retry struct {
	Timeout  time.Duration // from the first failure until the task fails; negative: no limit
	MaxDelay time.Duration // between two attempts
}

func retryOf(cfg map[string]string) Retry {
	retry := Retry{Timeout: noRetryTimeout, MaxDelay: defaultMaxRetryDelay}
	if timeout, ok := parseMillis(cfg[retryTimeoutKey]); ok && timeout > 0 {
		retry.Timeout = timeout
	}
	if delay, ok := parseMillis(cfg[retryMaxDelayKey]); ok {
		retry.MaxDelay = max(delay, minRetryDelay)
	}
	return retry
}

// parseMillis reads a number of milliseconds. People write the largest LONG for "forever", so the result is limited to
// what can be doubled without an overflow.
func parseMillis(text string) (time.Duration, bool) {
	const longest = math.MaxInt64 / 2 / int64(time.Millisecond)
	ms, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return time.Duration(min(ms, longest)) * time.Millisecond, err == nil
}
