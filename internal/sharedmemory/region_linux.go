package sharedmemory

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// requiredSeals fix the size of the file, and the seals themselves (I1).
const requiredSeals = unix.F_SEAL_SHRINK | unix.F_SEAL_GROW | unix.F_SEAL_SEAL

// Create returns a new region. The size of its slots is rounded up to whole pages.
func Create(slotCount, slotSize int) (*Region, error) {
	pageSize := os.Getpagesize()
	slotSize = (slotSize + pageSize - 1) / pageSize * pageSize
	if err := checkSize(slotCount, slotSize); err != nil {
		return nil, err
	}

	fd, err := unix.MemfdCreate("penstock-rows", unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		return nil, fmt.Errorf("making shared memory: %w", err)
	}
	r := &Region{
		slotCount: slotCount,
		slotSize:  slotSize,
		path:      fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), fd),
		closeFD:   func() error { return unix.Close(fd) },
	}

	err = unix.Ftruncate(fd, int64(slotCount)*int64(slotSize))
	if err == nil {
		_, err = unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, requiredSeals)
	}
	if err == nil {
		r.memory, err = mapFile(fd, slotCount*slotSize)
	}
	if err != nil {
		_ = r.CloseFile()
		return nil, fmt.Errorf("making shared memory of %d slots of %d bytes: %w", slotCount, slotSize, err)
	}

	runtime.AddCleanup(r, func(memory []byte) { _ = unix.Munmap(memory) }, r.memory) // I2
	return r, nil
}

// Open returns a region that another process has created. Close unmaps it.
func Open(path string, slotCount, slotSize int) (*Region, error) {
	if err := checkSize(slotCount, slotSize); err != nil {
		return nil, err
	}
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("opening shared memory %s: %w", path, err)
	}
	defer func() { _ = unix.Close(fd) }() // a mapping does not need the file to be open

	seals, err := unix.FcntlInt(uintptr(fd), unix.F_GET_SEALS, 0)
	var info unix.Stat_t
	if err == nil {
		err = unix.Fstat(fd, &info)
	}
	if err != nil {
		return nil, fmt.Errorf("opening shared memory %s: it is not shared memory: %w", path, err)
	}
	if seals&requiredSeals != requiredSeals || info.Size != int64(slotCount)*int64(slotSize) {
		return nil, fmt.Errorf("opening shared memory %s: %d bytes, seals %#x, are not %d sealed slots of %d bytes",
			path, info.Size, seals, slotCount, slotSize)
	}

	memory, err := mapFile(fd, slotCount*slotSize)
	if err != nil {
		return nil, fmt.Errorf("mapping shared memory %s: %w", path, err)
	}
	return &Region{slotCount: slotCount, slotSize: slotSize, memory: memory}, nil
}

func mapFile(fd, size int) ([]byte, error) {
	return unix.Mmap(fd, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
}

// Close unmaps a region that was opened with Open. Nothing may refer to its memory any more.
func (r *Region) Close() error {
	memory := r.memory
	r.memory, r.slotCount = nil, 0
	if memory == nil {
		return nil
	}
	return unix.Munmap(memory)
}

// Discard returns the memory of a slot to the operating system. Both processes read zeros there afterwards.
func (r *Region) Discard(number uint32) error {
	slot := r.Slot(number)
	if slot == nil {
		return nil
	}
	return unix.Madvise(slot, unix.MADV_REMOVE)
}
