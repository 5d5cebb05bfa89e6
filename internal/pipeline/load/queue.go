package load

import (
	"cmp"
	"slices"
	"time"
)

// loadQueue has the loads that have not begun. One that ends meanwhile stays until its turn comes.
type loadQueue struct {
	unsized []*load // without an estimate
	small   []*load // the oldest first
	large   []*load // the largest first
}

// add adds a load to the queue, and to its table. A restored load has begun, and only gets its estimate here.
func (q *loadQueue) add(l *load) {
	l.table.loads, q.unsized = append(l.table.loads, l), append(q.unsized, l)
}

// sortSome sorts new loads by their sizes, until the budget of a step is used up. estimate sets the size of a load's table.
func (q *loadQueue) sortSome(now time.Time, estimate func(*load) error) error {
	for ; len(q.unsized) > 0 && time.Since(now) < stepBudget; q.unsized = q.unsized[1:] {
		l := q.unsized[0]
		if l.isEnded {
			continue
		}
		if err := estimate(l); err != nil {
			return err
		}

		switch rows := l.expectedRows; {
		case l.Generation != 0: // it was restored
		case rows <= smallRows:
			q.small = append(q.small, l)
		default:
			at, _ := slices.BinarySearchFunc(q.large, rows, func(other *load, rows int64) int {
				return cmp.Or(cmp.Compare(rows, other.expectedRows), -1)
			})
			q.large = slices.Insert(q.large, at, l)
		}
	}
	return nil
}

// beginSome has up to so many large and small loads begun. begin returns the loads that stay queued.
func (q *loadQueue) beginSome(large, small int, begin func(queue []*load, count int) ([]*load, error)) (err error) {
	if q.large, err = begin(q.large, large); err == nil {
		q.small, err = begin(q.small, small)
	}
	return err
}
