package lakeproxy

import (
	"bytes"
	"fmt"
	"io"
	"net/http/httputil"
	"regexp"
	"strings"
	"sync"
	"time"
)

const (
	metadataSuffix = ".metadata.json"
	hintSuffix     = "/version-hint.text"
)

var deltaCommit = regexp.MustCompile(`/_delta_log/[0-9]{20}\.json$`)

func isWatchedFile(path string) bool {
	return hasAnySuffix(path, ".avro", metadataSuffix, hintSuffix) || deltaCommit.MatchString(path)
}

// Commit is a version of a table that readers can see.
type Commit struct {
	Table    string // the last part of its folder
	Snapshot int64  // the id of an Iceberg table's current snapshot
	At       time.Time

	Highest   int64 // the upper bound of the watched column in the table's data files; at least 0
	Files     int   // data files, delete files and deletion vectors
	MostFiles int   // of one partition
}

// Watcher reads the metadata that passes one or several proxies, and reports the commits. It must see each table from
// its creation on. It works in a goroutine of its own, so that it delays no request.
type Watcher struct {
	onCommit func(Commit)
	uploads  chan upload
	done     chan struct{}
	iceberg  *icebergTables
	delta    *deltaTables

	mu  sync.Mutex
	err error
}

// upload is an object that the store has accepted.
type upload struct {
	path      string // begins with a slash and the bucket
	body      []byte
	isChunked bool
	at        time.Time
}

// NewWatcher returns a watcher for the bounds of a column of 32-bit integers. It calls onCommit for one commit at a time.
func NewWatcher(column string, onCommit func(Commit)) *Watcher {
	w := &Watcher{
		onCommit: onCommit,
		uploads:  make(chan upload, 10_000),
		done:     make(chan struct{}),
		iceberg:  newIcebergTables(column),
		delta:    newDeltaTables(column),
	}
	go w.run()
	return w
}

// Close stops the watcher. Close its proxies first.
func (w *Watcher) Close() {
	close(w.uploads)
	<-w.done
}

// Err returns the first error in reading an object. Commits may be missing after it.
func (w *Watcher) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

func (w *Watcher) add(u upload) { w.uploads <- u }

func (w *Watcher) run() {
	defer close(w.done)
	for u := range w.uploads {
		commits, err := w.read(u)
		for _, c := range commits {
			c.At = u.at
			w.onCommit(c)
		}

		w.mu.Lock()
		if err != nil && w.err == nil {
			w.err = fmt.Errorf("reading %s: %w", u.path, err)
		}
		w.mu.Unlock()
	}
}

// read returns the commits that an object makes visible.
func (w *Watcher) read(u upload) (_ []Commit, err error) {
	if u.isChunked {
		if u.body, err = io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(u.body))); err != nil {
			return nil, err
		}
	}

	switch {
	case strings.HasSuffix(u.path, ".avro"):
		return nil, w.iceberg.readAvro(u.path, u.body)
	case strings.HasSuffix(u.path, metadataSuffix):
		return w.iceberg.readMetadata(u.path, u.body)
	case strings.HasSuffix(u.path, hintSuffix):
		return w.iceberg.readHint(u.path, u.body)
	}
	return w.delta.readCommit(u.path, u.body)
}
