package service

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/wait"
)

// removeUnusedHashes removes the row hashes of deleted pipelines from this worker's disk. It does so every minute, and
// once more when ctx ends.
func (e *environment) removeUnusedHashes(ctx context.Context) {
	folder := e.runtime.hashFolder()
	if folder == "" {
		return
	}

	for wait.Sleep(ctx, time.Minute) {
		e.sweepHashFolder(folder)
	}
	e.sweepHashFolder(folder)
}

// sweepHashFolder removes the hashes that belong to no pipeline. It removes nothing while a stored pipeline is unreadable.
func (e *environment) sweepHashFolder(folder string) {
	entries, _ := os.ReadDir(folder) // it is missing unless a pipeline has polled

	isUsed := map[string]bool{}
	for _, name := range e.configs.PipelineNames() {
		p, _ := e.configs.Pipeline(name)
		if p.Problem != nil {
			return
		}
		for _, server := range pipelinefile.Servers(p.File) {
			isUsed[pollspec.FolderOf(control.ServerPrefix(name, p.ID, server))] = true
		}
	}

	for _, entry := range entries {
		holdsHashes := filepath.Ext(entry.Name()) == pollspec.FolderOf("") // a user's own files stay
		if !holdsHashes || isUsed[entry.Name()] {
			continue
		}
		if err := os.RemoveAll(filepath.Join(folder, entry.Name())); err != nil {
			e.log.Warn("the hashes of a deleted pipeline could not be removed", "error", err)
		}
	}
}
