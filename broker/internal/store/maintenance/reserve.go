package maintenance

import (
	"context"
	"time"
)

// Pauses between attempts to make the reserve again, or larger.
const (
	reservePauseInUse = time.Second      // clients' data is refused until there is room
	reservePauseSmall = 30 * time.Second // the disk is too small for the whole reserve
)

// reserveKeeper makes the reserve of disk space, and makes it again after it was given away.
type reserveKeeper struct{ *common }

func (k *reserveKeeper) keep(ctx context.Context) {
	reserve := k.Dir.Reserve
	refill := &job{name: "keeping space in reserve", run: func(context.Context) error { return reserve.Refill() }}

	for ctx.Err() == nil {
		if reserve.IsFull() {
			select {
			case <-ctx.Done():
			case <-reserve.Missing:
			}
			continue
		}

		wasInUse := reserve.IsInUse()
		k.try(ctx, refill)
		if wasInUse && !reserve.IsInUse() {
			k.logger.Info("there is space in reserve again; clients' data is taken", "bytes", reserve.Size())
		}
		if reserve.IsFull() {
			continue
		}

		pause := reservePauseSmall
		if reserve.IsInUse() {
			pause = reservePauseInUse
		}
		select {
		case <-ctx.Done():
		case <-reserve.Missing:
		case <-time.After(pause):
		}
	}
}
