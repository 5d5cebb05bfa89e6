package installation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
)

const (
	icebergName   = "iceberg"
	icebergFolder = "connectors/tableformats" // of its module
)

// Source says which source code plugins are built from. One of its fields is set.
type Source struct {
	Dir   string // a clone of the repository
	Query string // a version or a commit for Go to download
}

// Install builds a bundled plugin into a file. What Go prints goes to progress.
func Install(ctx context.Context, plugin, file string, from Source, progress io.Writer) error {
	if _, err := exec.LookPath("go"); err != nil {
		return errors.New("that needs Go, which is not in PATH: install it, or take the plugin from a release archive")
	}

	tool := goTool{dir: from.Dir, progress: progress}
	pkg := path.Join(Module, MainFolder(plugin))
	if plugin == icebergName {
		tool.dir = filepath.Join(from.Dir, icebergFolder)
	}
	build := []string{"build", "-trimpath", "-ldflags=-s -w", "-o", file}

	if from.Dir == "" {
		var err error
		if tool.dir, err = os.MkdirTemp("", "penstock-install"); err != nil {
			return err
		}
		defer os.RemoveAll(tool.dir)
		if err := tool.writeModule(ctx, plugin, from.Query); err != nil {
			return err
		}
		build = append(build, "-mod=mod")
	}

	_, err := tool.run(ctx, append(build, pkg)...)
	return err
}

// goTool runs the go command in a folder.
type goTool struct {
	dir      string
	progress io.Writer
}

func (g goTool) run(ctx context.Context, args ...string) ([]byte, error) {
	command := exec.CommandContext(ctx, "go", args...)
	command.Dir, command.Stderr = g.dir, g.progress
	command.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	output, err := command.Output()
	if err != nil {
		return output, fmt.Errorf("go %s: %w", args[0], err)
	}
	return output, nil
}

// GoMod returns the go.mod of a module that requires a version or a commit of Penstock. Go raises its go line as needed.
// Without that line it would load the requirements of all indirect dependencies, of which some do not exist.
func GoMod(module, query string) string {
	return fmt.Sprintf("module %s\n\ngo 1.27.0\n\nrequire %s %s\n", module, Module, query)
}

// writeModule writes a go.mod that requires the code of a plugin at a version or a commit of the main module.
func (g goTool) writeModule(ctx context.Context, plugin, query string) error {
	var main struct {
		Version, Error string
		Origin         struct{ Hash string }
	}
	output, err := g.run(ctx, "mod", "download", "-json", Module+"@"+query)
	if err = cmp.Or(json.Unmarshal(output, &main), err); err != nil {
		return fmt.Errorf("downloading Penstock's source code: %s. To build from a clone, give its folder with --sdk",
			cmp.Or(main.Error, err.Error()))
	}

	text := GoMod("install", main.Version)
	if plugin == icebergName { // asked for by its commit, its module needs no tag of its own
		commit := cmp.Or(commitOf(main.Version), main.Origin.Hash, main.Version)
		text += fmt.Sprintf("require %[1]s/%[2]s %[3]s\nreplace %[1]s => %[1]s %[4]s\n", Module, icebergFolder, commit, main.Version)
	}
	return os.WriteFile(filepath.Join(g.dir, "go.mod"), []byte(text), 0o600)
}
