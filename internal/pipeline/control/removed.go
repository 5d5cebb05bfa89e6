package control

import (
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// FindRemoved returns the parts of a pipeline's earlier files that its next file lacks, and whose rows it can no longer search.
// removed is the result for the stored file. Both files must be without their secrets.
func FindRemoved(removed []string, before, after api.Pipeline) []string {
	all, present := slices.Clone(removed), describeParts(after)
	for part, description := range describeParts(before) {
		if present[part] == "" {
			all = append(all, description)
		}
	}

	isBack := map[string]bool{}
	for _, description := range present {
		isBack[description] = true
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(description string) bool { return isBack[description] })
}

// describeParts returns the parts of a file that leave rows in targets, by their paths in the file. The description of a target
// has its address, since a later target with its name may be elsewhere.
func describeParts(file api.Pipeline) map[string]string {
	parts := map[string]string{}
	for name, target := range file.Targets {
		parts["targets."+name] = "target " + name + " (" + pipelinefile.AddressOf(target) + ")"
	}
	for name := range file.Sources {
		parts["sources."+name] = "the rows of server " + name
	}

	tables := map[string]string{}
	for name, d := range file.Documents {
		addTablesByPath(tables, name, d.Root, d.Embed)
	}
	for path, table := range tables {
		parts["documents."+path+" "+table] = "the rows of " + table + " in the documents " + path
	}
	return parts
}
