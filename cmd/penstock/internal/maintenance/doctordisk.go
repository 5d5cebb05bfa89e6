package maintenance

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/penstockio/penstock/cmd/penstock/internal/connectors"
)

const (
	minFreeSpace   = 1 << 30 // a few segments of the commit log
	maxSyncLatency = 20 * time.Millisecond
)

func (d *doctor) checkDisk(ctx context.Context, folder string) {
	var disk unix.Statfs_t
	if err := unix.Statfs(folder, &disk); err != nil {
		d.report("disk", connectors.SeverityFail,
			"%s: %v: give the folder of the broker's data, or the one that will hold it", folder, err)
		return
	}

	isScarce := func(free, total uint64) bool { return float64(total-free) > maxUsedShare*float64(total) }
	free, total := disk.Bavail*uint64(disk.Bsize), disk.Blocks*uint64(disk.Bsize)
	d.reportMeasure("disk space", fmt.Sprintf("%d of %d MB are free", free>>20, total>>20),
		free < minFreeSpace || isScarce(free, total), "add space, or lower the retention of topics")
	if disk.Files > 0 { // some file systems have no limit
		d.reportMeasure("inodes", fmt.Sprintf("%d of %d are free", disk.Ffree, disk.Files),
			isScarce(disk.Ffree, disk.Files), "remove files of other programs from this disk")
	}

	latency, err := measureSync(ctx, folder)
	if err != nil {
		d.report("fsync", connectors.SeverityFail, "%v: the broker must be able to write there; run this as its user", err)
		return
	}
	d.reportMeasure("fsync", fmt.Sprintf("takes %v", latency.Round(time.Microsecond)), latency > maxSyncLatency,
		"every write waits so long; use a faster disk")
}

// measureSync returns the median time to make a small write durable. It leaves no file behind.
func measureSync(ctx context.Context, folder string) (time.Duration, error) {
	const maxWrites, maxTime = 100, 3 * time.Second

	file, err := os.CreateTemp(folder, ".doctor")
	if err != nil {
		return 0, err
	}
	defer file.Close()
	if err := os.Remove(file.Name()); err != nil {
		return 0, err
	}

	ctx, cancel := context.WithTimeout(ctx, maxTime)
	defer cancel()
	var latencies []time.Duration
	for range maxWrites {
		start := time.Now()
		if _, err := file.Write(make([]byte, 4096)); err != nil {
			return 0, err
		}
		if err := file.Sync(); err != nil {
			return 0, err
		}
		if latencies = append(latencies, time.Since(start)); ctx.Err() != nil {
			break
		}
	}

	slices.Sort(latencies)
	return latencies[len(latencies)/2], nil
}
