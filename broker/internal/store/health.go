package store

import (
	"fmt"
	"sync/atomic"
)

// health holds the problems of the index, and what a start found missing. Each field is nil while there is no
// problem.
type health struct {
	// indexFailed is set when the index does not follow the log any more. Writing is fenced until a restart.
	indexFailed atomic.Pointer[StorageError]
	// indexBlocked is set while the index can't be written to disk. Appends are refused until it can.
	indexBlocked atomic.Pointer[StorageError]
	// indexDamaged is set when a file of the index does not hold what was written. Whoever needs the file gets an
	// error.
	indexDamaged atomic.Pointer[StorageError]
	// logTruncated is set when a start finds that a log ends before the position up to which the index had applied it.
	logTruncated atomic.Pointer[StorageError]
}

// Health returns what keeps the store from doing its work, see [API]. The most serious problem comes first.
func (s *Store) Health() error {
	if e := s.health.indexFailed.Load(); e != nil {
		return e
	}
	if err := s.dir.Log.Health(); err != nil {
		return fromLog(err)
	}
	if e := s.health.indexBlocked.Load(); e != nil {
		return e
	}
	if e := s.reserveInUse(); e != nil {
		return e
	}
	if e := s.health.logTruncated.Load(); e != nil {
		return e
	}
	if e := s.health.indexDamaged.Load(); e != nil {
		return e
	}
	if err := s.damage.Err(); err != nil {
		return &StorageError{Damaged, err}
	}
	return fromLog(s.maintenance.Health())
}

// reserveInUse returns the error with which clients' data is refused while the reserve of disk space is in
// use, nil if it is not.
func (s *Store) reserveInUse() *StorageError {
	if !s.dir.Reserve.IsInUse() {
		return nil
	}
	return &StorageError{NoSpace, fmt.Errorf(
		"the disk was full and the space kept in reserve (%s) is in use; "+
			"clients can write again when there is room for that file",
		s.dir.Reserve.Path())}
}
