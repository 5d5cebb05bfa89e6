package bucketlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
)

const (
	runsFile     = "tier"
	runsFormat   = 1
	maxRunsBytes = 1 << 20
	maxRuns      = 16
)

// runs is the content of the file "tier" in a data directory. It tells the directory's own claims from those of a restored
// or copied one.
type runs struct {
	Format     int    `json:"format"`
	Runs       []run  `json:"runs"`                 // the last ones that have tried to claim a bucket
	Superseded string `json:"superseded,omitempty"` // the URL that another broker has taken over
}

// run is the time from a start to the stop or crash.
type run struct {
	Token string `json:"token"`

	// Ends are the lowest ends of the logs that a later start has found. If the run has uploaded more, this directory is an
	// older copy, or has lost data.
	Ends *ends `json:"ends,omitempty"`
}

func readRuns(dir *datadir.Dir) (runs, error) {
	name := filepath.Join(dir.Path, runsFile)
	content, err := disk.ReadFile(dir.Options().Disk, name, maxRunsBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return runs{Format: runsFormat}, nil
	}

	var r runs
	if err == nil {
		err = json.Unmarshal(content, &r)
	}
	if err == nil && r.Format != runsFormat {
		err = fmt.Errorf("its format is %d, this version knows %d", r.Format, runsFormat)
	}
	if err != nil {
		return r, fmt.Errorf("reading %s: %w", name, err)
	}
	return r, nil
}

func (r *runs) save(dir *datadir.Dir) error {
	content, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return dir.WithReserve(func() error {
		return disk.WriteAtomic(dir.Options().Disk, filepath.Join(dir.Path, runsFile), append(content, '\n'))
	})
}

// find returns the run with a token, nil if it is none of this directory's.
func (r *runs) find(token string) *run {
	if i := slices.IndexFunc(r.Runs, func(x run) bool { return x.Token == token }); i >= 0 {
		return &r.Runs[i]
	}
	return nil
}

// add adds a run. It forgets old ones, except those with the tokens to keep.
func (r *runs) add(token string, keep ...string) {
	if r.find(token) != nil {
		return
	}

	var kept []run
	for i, x := range r.Runs {
		if i >= len(r.Runs)-maxRuns || slices.Contains(keep, x.Token) {
			kept = append(kept, x)
		}
	}
	r.Runs = append(kept, run{Token: token})
}

// NoteRecovery must be called at each start, also without tiered storage: after the logs were recovered, and before
// anything is appended. It does nothing in a directory that has never claimed a bucket.
func NoteRecovery(dir *datadir.Dir) error {
	r, err := readRuns(dir)
	if err != nil || len(r.Runs) == 0 {
		return err
	}

	hasChanged := false
	for i := range r.Runs {
		x, lowest := &r.Runs[i], ends{dir.Log.Durable(), dir.ColdLog.Durable()}
		if x.Ends != nil {
			lowest = ends{min(lowest[0], x.Ends[0]), min(lowest[1], x.Ends[1])}
		}
		if x.Ends == nil || *x.Ends != lowest {
			x.Ends, hasChanged = &lowest, true
		}
	}
	if !hasChanged {
		return nil
	}
	return r.save(dir)
}
