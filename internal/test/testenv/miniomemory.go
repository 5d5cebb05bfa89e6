package testenv

import "os"

// NewMemoryMinIO is like [NewMinIO], but keeps its data in memory, so that no response waits for a disk. Unlike the server
// of [NewDistantMinIO], it gets its share of the CPU on a busy machine.
func NewMemoryMinIO(buckets ...string) (*MinIO, error) {
	dir, err := os.MkdirTemp("/dev/shm", "psminio")
	if err != nil {
		return nil, err
	}
	OnStop(func() { _ = os.RemoveAll(dir) })
	return newMinIO(dir, []string{"env", "MINIO_SCANNER_SPEED=slowest"}, buckets)
}
