package plugins

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/installation"
)

// The connectors of Kafka Connect run in one plugin, the Java host. Each folder of jars counts as a plugin file of its own,
// so it is described again when it changes, and one that is broken hides no other.
const (
	javaHostName      = filePrefix + "java"
	javaLibrariesName = javaHostName + "-libraries" // a folder beside the host, with Kafka's own jars
	javaFolderName    = "java"                      // in a folder of plugin.path
	maxJarDepth       = 8
)

// JavaConfig is the worker's configuration for the connectors of Kafka Connect.
type JavaConfig struct {
	Path    []string // folders whose entries are jars, or folders of jars; empty: see javaDirs
	Home    string   // of the Java runtime; empty: JAVA_HOME, or else java in PATH
	Heap    string   // empty: the host's default
	Options []string // more arguments of the JVM
}

// SetJava sets where Java connectors are, and how they are run. It must be called before the first scan.
func (r *Registry) SetJava(cfg JavaConfig) { r.java = cfg }

// javaDirs returns the folders that hold Java plugins. By default those are the folder java in each folder of plugin.path,
// and those elements of plugin.path that were meant for Kafka Connect.
func (r *Registry) javaDirs() (dirs []string) {
	if len(r.java.Path) > 0 {
		return r.java.Path
	}

	for _, dir := range r.dirs {
		dirs = append(dirs, filepath.Join(dir, javaFolderName))
		if hasJavaArchives(dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// javaPlugins returns the state of each Java plugin, by its path.
func (r *Registry) javaPlugins() map[string]fileState {
	dirs := r.javaDirs()
	states := map[string]fileState{}
	for _, dir := range dirs {
		paths := []string{dir} // it may be a jar itself
		if entries, err := os.ReadDir(dir); err == nil {
			paths = nil
			for _, entry := range entries {
				paths = append(paths, filepath.Join(dir, entry.Name()))
			}
		}

		for _, path := range paths {
			var state fileState
			holdsOtherPlugins := slices.Contains(dirs, path) && filepath.Ext(path) != ".jar"
			if !holdsOtherPlugins {
				state.addJars(path, maxJarDepth)
			}
			if state.jars > 0 && filepath.Base(path) != javaLibrariesName {
				states[path] = state
			}
		}
	}
	return states
}

// addJars adds the jars at or below a path, so that the state changes if one of them does. It follows links.
func (s *fileState) addJars(path string, depth int) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
	case !info.IsDir() && filepath.Ext(path) == ".jar":
		s.jars, s.size, s.modTime = s.jars+1, s.size+info.Size(), s.modTime+info.ModTime().UnixNano()
	case info.IsDir() && depth > 0:
		entries, _ := os.ReadDir(path)
		for _, entry := range entries {
			if !entry.Type().IsRegular() || filepath.Ext(entry.Name()) == ".jar" {
				s.addJars(filepath.Join(path, entry.Name()), depth-1)
			}
		}
	}
}

// hasJavaArchives reports whether an element of plugin.path is a jar, or has jars where Kafka Connect's plugins do.
func hasJavaArchives(dir string) bool {
	isOurs := func(jar string) bool {
		return strings.HasPrefix(jar, javaFolderName+"/") || strings.HasPrefix(jar, javaLibrariesName+"/")
	}
	hasJars := func(pattern string) bool {
		jars, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		return len(slices.DeleteFunc(jars, isOurs)) > 0
	}
	return filepath.Ext(dir) == ".jar" || slices.ContainsFunc([]string{"*.jar", "*/*.jar", "*/lib/*.jar"}, hasJars)
}

// javaCommand returns the Java host, and its arguments for the jars at a path.
func (r *Registry) javaCommand(jars string) (command, error) {
	dirs := r.allDirs()
	i := slices.IndexFunc(dirs, func(dir string) bool { return exists(filepath.Join(dir, javaHostName)) })
	if i < 0 {
		return command{}, fmt.Errorf("its Java archives need the plugin %s, which is not in plugin.path: run %s",
			javaHostName, installation.Command("java"))
	}
	java, err := r.findJava()
	if err != nil {
		return command{}, err
	}
	libraries := filepath.Join(dirs[i], javaLibrariesName)
	if !exists(libraries) {
		return command{}, fmt.Errorf("Java connectors need Kafka's jars in %s: run make build, or link Kafka's folder libs there",
			libraries)
	}

	c := command{filepath.Join(dirs[i], javaHostName), []string{"--jars", jars, "--java", java, "--libraries", libraries}}
	if r.java.Heap != "" {
		c.args = append(c.args, "--heap", r.java.Heap)
	}
	for _, option := range r.java.Options {
		c.args = append(c.args, "--jvm-arg", option)
	}
	return c, nil
}

func (r *Registry) findJava() (string, error) {
	if home := cmp.Or(r.java.Home, os.Getenv("JAVA_HOME")); home != "" {
		java, err := exec.LookPath(filepath.Join(home, "bin", "java"))
		if err != nil {
			return "", fmt.Errorf("there is no Java in %s: correct the worker's java.home, or JAVA_HOME", home)
		}
		return java, nil
	}

	java, err := exec.LookPath("java")
	if err != nil {
		return "", errors.New("there is no Java: install Java 17 or later, or set the worker's java.home")
	}
	return java, nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
