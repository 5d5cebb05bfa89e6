package plugins

import (
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// SetHashFolder sets the folder in which polled sources keep the hashes of rows. It is called after
// [Registry.Inherit], and before any plugin is started.
func (r *Registry) SetHashFolder(folder string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hashFolder, r.inherited = folder, append(r.inherited, pollspec.FolderVariable+"="+folder)
}

// HashFolder returns what SetHashFolder has set.
func (r *Registry) HashFolder() string { return r.hashFolder }
