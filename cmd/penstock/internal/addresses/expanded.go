package addresses

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

// ExtensionsOf returns the end of a name that shows a readable format, such as .csv.gz, or "".
func ExtensionsOf(name string) string { return readableName.FindString(name) }

// JoinExpanded returns the arguments of a copy with one source in the place of the files that a shell has made of a
// pattern. It takes them for such files if the second exists, and has the extension of the first. It refuses that for a copy
// that replaces its targets, since the second may then be the result of the same command.
func JoinExpanded(args []string, replaces bool) ([]string, error) {
	if len(args) < 3 || filepath.Ext(args[0]) == "" || filepath.Ext(args[0]) != filepath.Ext(args[1]) || !exists(args[1]) {
		return args, nil
	}

	files, target := args[:len(args)-1], args[len(args)-1]
	source, err := sourceOfFiles(files)
	if replaces {
		err = fmt.Errorf("with --replace, %s may be a target", args[1])
	}
	if extensionOf(target) == extensionOf(files[0]) && exists(target) {
		err = fmt.Errorf("%s may be one of them", target)
	}
	if err != nil {
		return nil, fmt.Errorf("a copy has one source, and the arguments are not clearly several files and one target: %w. "+
			"To read several files, name their folder, or put the pattern in quotes, as in '*%s'", err, filepath.Ext(args[1]))
	}
	return []string{source, target}, nil
}

// skippedName matches the names that a pattern does not read.
var skippedName = regexp.MustCompile(`^(\.|_|~\$)`)

// sourceOfFiles returns the URL of a pattern that has exactly some files.
func sourceOfFiles(files []string) (string, error) {
	extensions, isNamed := ExtensionsOf(files[0]), map[string]bool{}
	var expressions []string
	for _, file := range files {
		name := filepath.Base(file)
		switch {
		case !exists(file) || isFolder(file):
			return "", errors.New("not all arguments before the last are files") // a URL may have a password
		case extensions == "" || skippedName.MatchString(name):
			return "", fmt.Errorf("%s can only be read by itself", file)
		case ExtensionsOf(name) != extensions || filepath.Dir(file) != filepath.Dir(files[0]):
			return "", fmt.Errorf("%s has another folder or extension than %s", file, files[0])
		case isNamed[name]:
			return "", fmt.Errorf("%s is named twice", file)
		}
		isNamed[name], expressions = true, append(expressions, regexp.QuoteMeta(name))
	}

	folder, err := filepath.Abs(filepath.Dir(files[0]))
	if err != nil {
		return "", err
	}
	entries, err := os.ReadDir(folder)
	if err != nil {
		return "", err
	}

	url := pipelinefile.WithParameter(LocalURL("file", folder), "entry", "*"+extensions)
	others := slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		return isNamed[e.Name()] || !strings.HasSuffix(e.Name(), extensions)
	})
	if len(others) == 0 {
		return url, nil
	}
	if i := slices.IndexFunc(others, os.DirEntry.IsDir); i >= 0 {
		return "", fmt.Errorf("files in the folder %s might be read too", others[i].Name())
	}
	return pipelinefile.WithParameter(url, "pattern", "("+strings.Join(expressions, "|")+")"), nil
}
