package providers

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/format/textfile"
)

// maxFileSize bounds the files that are read.
const maxFileSize = 1 << 20

// allowedPaths are the files and folders that a provider may read, with links resolved. Nil stands for all.
type allowedPaths []string

func newAllowedPaths(list string) (allowedPaths, error) {
	var allowed allowedPaths
	for path := range strings.SplitSeq(list, ",") {
		if path = strings.TrimSpace(path); path == "" {
			continue
		}
		if !filepath.IsAbs(path) {
			return nil, fmt.Errorf("allowed.paths: %s is not an absolute path", path)
		}
		resolved, err := filepath.EvalSymlinks(path)
		if err != nil {
			return nil, fmt.Errorf("allowed.paths: following %s: %w", path, err)
		}
		allowed = append(allowed, resolved)
	}
	return allowed, nil
}

func (a allowedPaths) missingLimit() string {
	if a == nil {
		return "allowed.paths"
	}
	return ""
}

// contain reports whether a path without links may be read.
func (a allowedPaths) contain(path string) bool {
	if a == nil {
		return true
	}
	return slices.ContainsFunc(a, func(allowed string) bool {
		return path == allowed || strings.HasPrefix(path, strings.TrimSuffix(allowed, "/")+"/")
	})
}

// read returns the text of a file that may be read.
func (a allowedPaths) read(path string) (string, error) {
	if path == "" {
		return "", errors.New("it names no path: write ${provider:path:key}")
	}
	resolved, err := realPath(path)
	if err != nil {
		return "", fmt.Errorf("following %s: %w", path, err)
	}
	if !a.contain(resolved) {
		return "", fmt.Errorf("%s is outside the provider's allowed.paths", path)
	}

	info, err := os.Stat(resolved)
	switch {
	case err != nil:
		return "", err
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is not a regular file", path)
	case info.Size() > maxFileSize:
		return "", fmt.Errorf("%s has %d bytes, and %d are the most that is read", path, info.Size(), maxFileSize)
	}

	file, err := os.Open(resolved)
	if err != nil {
		return "", err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, maxFileSize+1)) // files in /proc do not tell their size
	if len(content) > maxFileSize {
		return "", fmt.Errorf("%s has more than the %d bytes that are read", path, maxFileSize)
	}
	if err != nil {
		return "", err
	}

	text := textfile.Decode(content)
	if err := textfile.CheckUTF8(text); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(text), nil
}

// realPath returns an absolute path without links.
func realPath(path string) (string, error) {
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = dir + "/" + path // Join would remove a link before ".." without following it
	}
	return filepath.EvalSymlinks(path)
}

// IsInside reports whether a file exists and is one of some files, or in one of some folders. It follows links.
func IsInside(file string, places []string) bool {
	resolved, err := realPath(file)
	return err == nil && slices.ContainsFunc(places, func(place string) bool {
		place, err := realPath(place)
		return err == nil && allowedPaths{place}.contain(resolved)
	})
}

// fileProvider is Kafka's FileConfigProvider. The path is that of a properties file, and the key is one of its keys.
type fileProvider struct{ allowed allowedPaths }

func newFileProvider(parameters map[string]string) (provider, error) {
	paths, err := newAllowedPaths(parameters["allowed.paths"])
	return fileProvider{paths}, err
}

func (p fileProvider) missingLimit() string { return p.allowed.missingLimit() }

func (p fileProvider) get(path, key string) (string, error) {
	text, err := p.allowed.read(path)
	if err != nil {
		return "", err
	}
	properties, err := ParseProperties(text)
	if err != nil {
		return "", fmt.Errorf("%s, %w", path, err)
	}
	value, ok := properties[key]
	if !ok {
		return "", fmt.Errorf("%s has no key %s", path, key)
	}
	return value, nil
}

// directoryProvider is Kafka's DirectoryConfigProvider. The path is that of a folder, and the key is the name of a file
// there, whose content is the value.
type directoryProvider struct{ allowed allowedPaths }

func newDirectoryProvider(parameters map[string]string) (provider, error) {
	paths, err := newAllowedPaths(parameters["allowed.paths"])
	return directoryProvider{paths}, err
}

func (p directoryProvider) missingLimit() string { return p.allowed.missingLimit() }

func (p directoryProvider) get(path, key string) (string, error) {
	isFileName := key != "" && key != "." && key != ".." && key == filepath.Base(key)
	if path == "" || !isFileName {
		return "", errors.New("it must name a folder and a file in it, ${provider:folder:file}")
	}
	return p.allowed.read(filepath.Join(path, key))
}

// environmentProvider is Kafka's EnvVarConfigProvider. There is no path, and the key is the name of a variable.
type environmentProvider struct {
	allowed *regexp.Regexp // nil: all variables
}

func newEnvironmentProvider(parameters map[string]string) (provider, error) {
	allowlist, isSet := parameters["allowlist.pattern"]
	if !isSet {
		return environmentProvider{}, nil
	}
	pattern, err := regexp.Compile("^(?:" + allowlist + ")$")
	if err != nil {
		return nil, fmt.Errorf("allowlist.pattern: %w", err)
	}
	return environmentProvider{pattern}, nil
}

func (p environmentProvider) missingLimit() string {
	if p.allowed == nil {
		return "allowlist.pattern"
	}
	return ""
}

func (p environmentProvider) get(path, key string) (string, error) {
	switch {
	case path != "":
		return "", errors.New("a variable of the environment has no path: write ${provider:NAME}")
	case p.allowed != nil && !p.allowed.MatchString(key):
		return "", fmt.Errorf("the provider's allowlist.pattern does not let %s through", key)
	}

	value, ok := os.LookupEnv(key)
	if !ok {
		return "", fmt.Errorf("the worker's environment has no variable %s", key)
	}
	return value, nil
}
