package convert

import (
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/policy"
)

// IsRegistryUnavailable reports whether a value could not be converted because a schema registry can't be reached.
func IsRegistryUnavailable(err error) bool {
	return err != nil && connectapi.KindOf(err) == connectapi.NotConnected
}

// Retry is called after a failure. It calls convert until the schema registry can be reached, with growing pauses. When
// ctx ends or the time is over, it returns the last failure, which is not the record's fault.
func Retry(ctx context.Context, limits policy.Retry, failure error, convert func() error) error {
	retries := wait.NewRetries(limits.Timeout, limits.MaxDelay)
	for retries.Pause(ctx, 0) {
		if failure = convert(); !IsRegistryUnavailable(failure) {
			return failure
		}
	}

	if ctx.Err() != nil {
		return failure
	}
	return fmt.Errorf("the schema registry was not available within %v (errors.retry.timeout): %w", limits.Timeout, failure)
}
