package scaffold

import (
	"embed"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
)

const (
	sdkModule    = installation.Module
	templateName = "my-connector" // stands for the plugin's name in the templates
)

//go:embed source/*.go sink/*.go
var templates embed.FS

var validName = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)

// Plugin describes a new plugin.
type Plugin struct {
	Name string // of its connector class, and of its folder
	Type string // source or sink
	SDK  string // the folder with Penstock's source code

	// Version is the version or the commit of Penstock that the module requires, if it has no SDK.
	Version string
}

// Validate returns an error if the plugin can't be written as it is described.
func (p Plugin) Validate() error {
	if !validName.MatchString(p.Name) {
		return fmt.Errorf("the name %q must begin with a letter, and have only a-z, 0-9 and hyphens between them", p.Name)
	}
	if p.Type != "source" && p.Type != "sink" {
		return fmt.Errorf("the type must be source or sink, not %q", p.Type)
	}
	if p.downloadsSDK() {
		return nil
	}
	_, err := readRequirements(p.SDK)
	return err
}

func (p Plugin) downloadsSDK() bool { return p.SDK == "" && p.Version != "" }

// Write creates the folder of a valid plugin in parent. If it exists already, the error wraps [os.ErrExist].
func (p Plugin) Write(parent string) error {
	files, err := p.moduleFiles()
	if err != nil {
		return err
	}
	if err := p.addCode(files); err != nil {
		return err
	}

	dir := filepath.Join(parent, p.Name)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return errors.Join(err, os.RemoveAll(dir))
		}
	}
	return nil
}

func (p Plugin) addCode(files map[string]string) error {
	entries, err := templates.ReadDir(p.Type)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		code, err := templates.ReadFile(path.Join(p.Type, entry.Name()))
		if err != nil {
			return err
		}
		files[entry.Name()] = strings.ReplaceAll(string(code), templateName, p.Name)
	}
	return nil
}

const goModFormat = `module example.com/%[1]s

require %[2]s v0.0.0

// After "go mod vendor" this module builds without the folder.
replace %[2]s => %[3]q

// The rest is copied from the SDK. "go mod tidy" removes what this plugin does not need.
%[4]s`

// moduleFiles returns go.mod and go.sum. With the SDK's own requirements and checksums, the module builds at once, from
// what was downloaded to build Penstock.
func (p Plugin) moduleFiles() (map[string]string, error) {
	if p.downloadsSDK() { // go mod tidy adds the rest
		return map[string]string{"go.mod": installation.GoMod("example.com/"+p.Name, p.Version)}, nil
	}

	sdk, err := filepath.Abs(p.SDK)
	if err != nil {
		return nil, err
	}
	requirements, err := readRequirements(sdk)
	if err != nil {
		return nil, err
	}
	checksums, err := os.ReadFile(filepath.Join(sdk, "go.sum"))
	if err != nil {
		return nil, err
	}

	return map[string]string{
		"go.mod": fmt.Sprintf(goModFormat, p.Name, sdkModule, sdk, requirements),
		"go.sum": string(checksums),
	}, nil
}

// readRequirements returns the SDK's go.mod without the line that names the module.
func readRequirements(sdk string) (string, error) {
	text, err := os.ReadFile(filepath.Join(sdk, "go.mod"))
	if err != nil {
		return "", fmt.Errorf("looking for Penstock's source code in %s: %w", sdk, err)
	}
	requirements, ok := strings.CutPrefix(string(text), "module "+sdkModule+"\n")
	if !ok {
		return "", fmt.Errorf("%s is not the folder of Penstock's source code: its go.mod names another module", sdk)
	}
	return requirements, nil
}

// FindSDK returns the folder of Penstock's source code if this program or the working directory is in it, or else "".
func FindSDK() string {
	for _, start := range []func() (string, error){os.Executable, os.Getwd} {
		dir, err := start()
		if err != nil {
			continue
		}
		for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if _, err := readRequirements(dir); err == nil {
				return dir
			}
		}
	}
	return ""
}
