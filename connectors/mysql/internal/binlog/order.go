package binlog

import (
	"cmp"
	"slices"
	"strings"
)

// Order compares positions in a log whose files may have several base names. When a server is restarted with another
// log-bin, the numbers begin again, and only its list of files tells which came first.
//
// An Order is that list, oldest first. An empty one goes by numbers alone.
type Order []Position

// IsBefore reports whether a comes before b.
func (o Order) IsBefore(a, b Position) bool {
	return o.Compare(a, b) < 0
}

// Compare orders positions like [cmp.Compare].
func (o Order) Compare(a, b Position) int {
	if len(o) == 0 || baseName(a.File) == baseName(b.File) {
		return a.Compare(b)
	}
	return cmp.Or(cmp.Compare(o.rank(a), o.rank(b)), a.Compare(b))
}

// rank returns the index of a position's file. A file that is not listed was begun since, or else is purged.
func (o Order) rank(p Position) int {
	if last := o[len(o)-1].File; baseName(p.File) == baseName(last) && fileNumber(p.File) > fileNumber(last) {
		return len(o)
	}
	return slices.IndexFunc(o, func(end Position) bool { return end.File == p.File })
}

func baseName(file string) string {
	return file[:strings.LastIndexByte(file, '.')+1]
}

// skipsFile reports whether a file seems to be missing when a server goes on from a position to another file.
func skipsFile(from Position, to string) bool {
	if from.File == "" || from.File == to {
		return false
	}

	wasOnlyAnnounced := from.Pos == FirstEvent
	return wasOnlyAnnounced || baseName(from.File) == baseName(to) && fileNumber(to) > fileNumber(from.File)+1
}
