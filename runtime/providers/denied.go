package providers

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/access"
)

// A file has many paths: relative ones, those through /proc, and those through links, as in a volume of Kubernetes. A rule
// names only one of them. So a rule that denies is also compared with the file itself.

// isDeniedFile reports whether a file is among those that a rule for secrets names, by whichever provider.
func isDeniedFile(file string, rule access.Rule) bool {
	_, path, _ := strings.Cut(rule.Name, ":")
	if !filepath.IsAbs(path) {
		return false
	}

	// The kernel follows fewer links than realPath does, with which the file is read.
	file, err := realPath(file)
	if err != nil {
		return false // it can't be read either
	}

	named := append(pathsWithPrefix(path+"/"), path) // a file, or the files of a folder
	if rule.IsPrefix {
		if named = pathsWithPrefix(path); IsInside(file, named) {
			return true
		}
		for _, folder := range slices.Clone(named) { // their files may be links to other folders
			named = append(named, pathsWithPrefix(folder+"/")...)
		}
	}

	info, err := os.Stat(file)
	return err != nil || slices.ContainsFunc(named, func(path string) bool {
		other, err := os.Stat(path)
		return err == nil && os.SameFile(info, other)
	})
}

// pathsWithPrefix returns the entries of one folder whose paths begin with a text.
func pathsWithPrefix(prefix string) (paths []string) {
	folder, beginning := filepath.Split(prefix)
	entries, _ := os.ReadDir(folder) // there are none if it is no folder
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), beginning) {
			paths = append(paths, folder+entry.Name())
		}
	}
	return paths
}
