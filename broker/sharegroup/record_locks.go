package sharegroup

import (
	"cmp"
	"errors"
	"slices"

	"github.com/penstockio/penstock/broker/internal/statemachine"
)

// appendLocks appends the fields of a progress that have the runs with stored locks. Many runs share a lock, and many locks
// a holder, so each of these is written once.
func (rs runs) appendLocks(b []byte) []byte {
	var (
		holders      map[string]int64
		locks        map[*lock]int64
		list, locked []byte
		end          int64
	)
	for _, r := range rs {
		l := r.lock
		if l == nil {
			continue
		}
		if _, exists := holders[l.holder]; !exists {
			put(&holders, l.holder, int64(len(holders)))
			b = statemachine.AppendBytes(b, fieldHolder, []byte(l.holder))
		}
		if _, exists := locks[l]; !exists {
			put(&locks, l, int64(len(locks)))
			var isTied int64
			if l.isTied {
				isTied = 1
			}
			list = appendNumbers(list, int64(l.id), l.expires, holders[l.holder], isTied)
		}

		locked = appendNumbers(locked, r.first-end, r.count(), int64(r.deliveries), locks[l])
		end = r.last + 1
	}

	if len(locked) == 0 {
		return b
	}
	return statemachine.AppendBytes(statemachine.AppendBytes(b, fieldLocks, list), fieldLockedRuns, locked)
}

// progressDecoder reads the fields of a progress, of which some refer to earlier ones.
type progressDecoder struct {
	*progress
	holders []string
	locks   []*lock
}

var errUnknownLock = errors.New("a lock or its holder is not there")

func (d *progressDecoder) decodeField(f statemachine.Field) error {
	switch f.Number {
	case fieldHolder:
		d.holders = append(d.holders, string(f.Bytes))
		return nil
	case fieldLocks:
		return d.decodeLocks(f.Bytes)
	case fieldLockedRuns:
		return d.decodeLockedRuns(f.Bytes)
	}
	return d.progress.decodeField(f)
}

func (d *progressDecoder) decodeLocks(b []byte) (err error) {
	for len(b) > 0 {
		var n [4]int64
		if b, err = readNumbers(b, n[:]); err != nil {
			return err
		}
		if n[2] >= int64(len(d.holders)) {
			return errUnknownLock
		}
		d.locks = append(d.locks, &lock{id: uint64(n[0]), expires: n[1], holder: d.holders[n[2]], isTied: n[3] != 0})
	}
	return nil
}

func (d *progressDecoder) decodeLockedRuns(b []byte) (err error) {
	var end int64
	for len(b) > 0 {
		var n [4]int64
		if b, err = readNumbers(b, n[:]); err != nil {
			return err
		}
		if n[3] >= int64(len(d.locks)) {
			return errUnknownLock
		}
		first := end + n[0]
		end = first + n[1]
		d.runs = append(d.runs, run{first: first, last: end - 1, deliveries: int16(n[2])}.lockWith(d.locks[n[3]]))
	}
	slices.SortFunc(d.runs, func(a, b run) int { return cmp.Compare(a.first, b.first) })
	return nil
}
