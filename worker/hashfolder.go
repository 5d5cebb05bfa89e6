package worker

import (
	"cmp"
	"net/url"
	"os"
	"path/filepath"
)

// hashFolder returns the folder for the hashes of polled rows. A worker without a data directory uses the user's cache.
func hashFolder(cfg Config, opts Options) string {
	folder := filepath.Join(opts.DataDir, "hashes")
	if opts.DataDir == "" {
		cache, _ := os.UserCacheDir() // it is empty without a home
		folder = filepath.Join(cmp.Or(cache, os.TempDir()), "penstock-hashes", url.QueryEscape(cfg.Group+"-"+opts.WorkerID))
	}

	absolute, _ := filepath.Abs(folder) // it is empty without a working directory
	return cmp.Or(absolute, folder)
}
