package mqtt

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/penstockio/penstock/broker/internal/queue"
)

// maxUnstoredBytes is how much of what the dispatcher has done is collected before it goes into the journal. Otherwise that
// happens once a second, or with the next change of a session.
const maxUnstoredBytes = 64 << 10

// unstored is what the dispatcher has done that is not in the journal yet. After a crash it is done again.
type unstored struct {
	chunks   map[filterID]*chunk
	retained changes
	moved    map[*source]struct{}
	size     int
}

// chunk is links of one filter. Each is three varints: its differences from the one before.
type chunk struct {
	encoded []byte
	count   int64
	last    link
}

func (u *unstored) addLink(id filterID, l link) {
	const chunkOverhead = 24
	c := u.chunks[id]
	if c == nil {
		c = new(chunk)
		put(&u.chunks, id, c)
		u.size += chunkOverhead
	}

	before := len(c.encoded)
	for _, difference := range [3]int64{l.number - c.last.number, int64(l.queue) - int64(c.last.queue), l.offset - c.last.offset} {
		c.encoded = binary.AppendVarint(c.encoded, difference)
	}
	c.count, c.last = c.count+1, l
	u.size += len(c.encoded) - before
}

func linksKey(id filterID, last int64) key {
	return keyOf(keyLinks).number(uint64(id)).number(uint64(last))
}

// eachLink calls f for the links of a stored chunk, until it returns false.
func eachLink(stored []byte, f func(link) bool) error {
	r := valueReader{rest: stored}
	r.number() // their count

	var l link
	for rest := r.rest; len(rest) > 0; {
		var differences [3]int64
		for i := range differences {
			n, size := binary.Varint(rest)
			if size <= 0 {
				return errBadValue
			}
			differences[i], rest = n, rest[size:]
		}
		l = link{l.number + differences[0], l.queue + queue.ID(differences[1]), l.offset + differences[2]}
		if !f(l) {
			return errStop
		}
	}
	return r.err
}

// store puts what the dispatcher has done into the journal, and then some changes (invariant 2). When the commit is done, the
// index has all links up to the current number. The caller holds the server's lock.
func (s *Server) store(own changes) *commit {
	u := &s.unstored
	c := u.retained
	for id, chunk := range u.chunks {
		mayNeed := func(f *feed) bool { return f.position(s) < chunk.last.number }
		if s.filters.stored[id] > 0 || slices.ContainsFunc(s.filters.feeds[id], mayNeed) {
			c.set(linksKey(id, chunk.last.number), append(value{}.numbers(chunk.count), chunk.encoded...))
		}
	}
	u.chunks, u.retained, u.size = nil, nil, 0
	if len(c)+len(own) == 0 { // the positions can wait, since nothing follows from them
		return s.journal.change(nil)
	}
	return s.journal.change(append(s.withPositions(c), own...))
}

// withPositions adds the positions of the dispatcher to changes, as far as they have moved.
func (s *Server) withPositions(c changes) changes {
	if len(s.unstored.moved) == 0 {
		return c
	}
	for src := range s.unstored.moved {
		c.set(keyOf(keyPosition).number(uint64(src.queue)), value{}.numbers(src.position))
	}
	clear(s.unstored.moved)
	c.set(keyOf(keyNumber), value{}.numbers(s.number))
	return c
}

// wantedList is a list of links from a number on, which is exclusive.
type wantedList struct {
	id    filterID
	after int64
}

// readLinks merges lists, and returns up to so many of their first links that are not above a number. It also returns the
// number up to which there are no others.
func (s *State) readLinks(lists []wantedList, through int64, most int) (links []link, _ int64, err error) {
	it, err := s.db.Iter(keyOf(keyLinks), keyOf(keyLinks).end())
	if err != nil {
		return nil, 0, err
	}
	merge := func() {
		slices.SortFunc(links, func(a, b link) int { return cmp.Compare(a.number, b.number) })
		if links = slices.Compact(links); len(links) >= most {
			links, through = links[:most], links[most-1].number
		}
	}

	for _, list := range lists {
		added := 0
		it.SetBounds(linksKey(list.id, list.after+1), keyOf(keyLinks).number(uint64(list.id)).end())
		for ok := it.First(); ok && err == nil; ok = it.Next() {
			err = eachLink(it.Value(), func(l link) bool {
				if l.number > list.after && l.number <= through {
					links, added = append(links, l), added+1
				}
				return l.number < through && added < most
			})
		}
		if errors.Is(err, errStop) {
			err = nil
		}
		if err = cmp.Or(err, it.Error()); len(links) >= 2*most {
			merge()
		}
	}
	merge()
	return links, through, errors.Join(err, it.Close())
}
