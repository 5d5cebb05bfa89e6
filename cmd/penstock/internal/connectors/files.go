package connectors

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
)

var definitionExtensions = []string{".json", ".yaml", ".yml", ".properties"}

// withDefinitions makes run the action of a command that reads connectors from files.
func (a *applier) withDefinitions(command *cobra.Command, run func(context.Context, []Definition) error) *cobra.Command {
	command.Flags().StringArrayVarP(&a.paths, "file", "f", nil,
		"`path` of a JSON, YAML or properties file, of a folder of them, or - for stdin; may be repeated")
	_ = command.MarkFlagRequired("file")

	return a.Remote(command, func(ctx context.Context, args []string) error {
		definitions, err := a.readDefinitions(ctx, append(a.paths, args...)) // a shell turns -f *.json into arguments
		if err != nil {
			return exit.UsageErrorf("%w", err)
		}
		return run(ctx, definitions)
	})
}

// readDefinitions returns the connectors in files and folders. Each of the paths must have at least one, so that a
// mistake cannot make --prune delete everything.
func (a *applier) readDefinitions(ctx context.Context, paths []string) (all []Definition, err error) {
	var files []string
	for _, path := range paths {
		found := []string{path}
		if client.IsFolder(path) {
			if found, err = findDefinitionFiles(path); err != nil {
				return nil, err
			}
		}
		if len(found) == 0 {
			return nil, fmt.Errorf("folder %s has no file that ends in %s", path, strings.Join(definitionExtensions, ", "))
		}
		files = append(files, found...)
	}

	origins := map[string]string{}
	for _, file := range files {
		content, err := a.ReadFile(ctx, file)
		if err != nil {
			return nil, err
		}
		definitions, warnings, err := parseDefinitions(file, content)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", file, err)
		}
		for _, warning := range warnings {
			a.Notef("warning: %s: %s", file, warning)
		}

		for _, d := range definitions {
			if other, exists := origins[d.Name]; exists {
				return nil, fmt.Errorf("connector %s is described twice, in %s and in %s", d.Name, other, file)
			}
			origins[d.Name] = file
		}
		all = append(all, definitions...)
	}
	return all, nil
}

// findDefinitionFiles searches a folder and those below it. It follows links, and skips names that begin with a dot.
func findDefinitionFiles(folder string) (files []string, err error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}

	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		path := filepath.Join(folder, entry.Name())
		info, err := os.Stat(path) // fails for a broken link, and in a loop of links
		if err != nil {
			return nil, err
		}

		if info.IsDir() {
			below, err := findDefinitionFiles(path)
			if err != nil {
				return nil, err
			}
			files = append(files, below...)
		} else if slices.Contains(definitionExtensions, strings.ToLower(filepath.Ext(path))) {
			files = append(files, path)
		}
	}
	return files, nil
}
