package main

import (
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/bench/lakeproxy"
)

// visibility measures how long changes take from a source into a lake. Each change writes its number into versionColumn.
// A table gets its changes in order, so a commit has all that are numbered up to the upper bound of that column.
type visibility struct {
	mu      sync.Mutex
	last    int64                       // the number of the last change
	waiting map[string][]sourceChange   // by table, the oldest first
	latest  map[string]lakeproxy.Commit // by table
	lags    []time.Duration             // of the changes that have become visible, in that order
	commits []seenCommit
}

type sourceChange struct {
	number int64
	at     time.Time
}

type seenCommit struct {
	hasChanges bool // unlike a commit of table maintenance
	mostFiles  int
}

// visibilityMark is a moment from which figures are counted.
type visibilityMark struct{ made, lags, commits, mostFiles int }

// visibilityFigures describe the time since a mark.
type visibilityFigures struct {
	made, changes        int // the changes that were made, and those that have become visible
	commits, allCommits  int // with changes, and also those without
	medianLag, worstLag  time.Duration
	mostFiles, lastFiles int // of a table or partition, at any time and now
}

func newVisibility() *visibility {
	return &visibility{waiting: map[string][]sourceChange{}, latest: map[string]lakeproxy.Commit{}}
}

// next returns the number for a change that is about to be made.
func (v *visibility) next(table string) int64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.last++
	v.waiting[table] = append(v.waiting[table], sourceChange{v.last, time.Now()})
	return v.last
}

func (v *visibility) onCommit(c lakeproxy.Commit) {
	v.mu.Lock()
	defer v.mu.Unlock()

	waiting, lagsBefore := v.waiting[c.Table], len(v.lags)
	for ; len(waiting) > 0 && waiting[0].number <= c.Highest; waiting = waiting[1:] {
		v.lags = append(v.lags, c.At.Sub(waiting[0].at))
	}
	v.waiting[c.Table], v.latest[c.Table] = waiting, c
	v.commits = append(v.commits, seenCommit{hasChanges: len(v.lags) > lagsBefore, mostFiles: c.MostFiles})
}

func (v *visibility) latestCommit(table string) lakeproxy.Commit {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.latest[table]
}

func (v *visibility) countWaiting() (count int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, changes := range v.waiting {
		count += len(changes)
	}
	return count
}

func (v *visibility) mark() visibilityMark {
	v.mu.Lock()
	defer v.mu.Unlock()
	return visibilityMark{made: int(v.last), lags: len(v.lags), commits: len(v.commits), mostFiles: v.mostFilesNow()}
}

func (v *visibility) mostFilesNow() (most int) {
	for _, c := range v.latest {
		most = max(most, c.MostFiles)
	}
	return most
}

// since returns the figures from a mark until now. The worst lag includes the age of the changes that still wait.
func (v *visibility) since(m visibilityMark) visibilityFigures {
	v.mu.Lock()
	defer v.mu.Unlock()

	lags := slices.Sorted(slices.Values(v.lags[m.lags:]))
	f := visibilityFigures{made: int(v.last) - m.made, changes: len(lags)}
	f.mostFiles, f.lastFiles = m.mostFiles, v.mostFilesNow()
	if len(lags) > 0 {
		f.medianLag, f.worstLag = lags[len(lags)/2], lags[len(lags)-1]
	}
	for _, waiting := range v.waiting {
		if len(waiting) > 0 {
			f.worstLag = max(f.worstLag, time.Since(waiting[0].at))
		}
	}

	for _, c := range v.commits[m.commits:] {
		f.allCommits++
		f.mostFiles = max(f.mostFiles, c.mostFiles)
		if c.hasChanges {
			f.commits++
		}
	}
	return f
}
