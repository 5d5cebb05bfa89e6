package plugins

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/kafkaconnect"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// ConnectorClass is one of the connector classes that a plugin implements.
type ConnectorClass struct {
	Path   string // of the plugin
	IsJava bool   // it is a connector of Kafka Connect, and Path is a jar or a folder of jars
	host.Description
}

// Type returns "source" or "sink".
func (c *ConnectorClass) Type() string {
	if c.Sink {
		return "sink"
	}
	return "source"
}

// Names returns the Java classes that this class replaces, and its own name.
func (c *ConnectorClass) Names() []string {
	names := slices.DeleteFunc(slices.Clone(c.Aliases), func(alias string) bool { return !strings.Contains(alias, ".") })
	for _, java := range kafkaconnect.JavaClasses {
		if java.Connector == c.Name && !slices.Contains(names, java.Class) {
			names = append(names, java.Class)
		}
	}
	return append(names, c.Name)
}

// isNamed reports whether a name is that of this class, or one of the aliases that its plugin declares.
func (c *ConnectorClass) isNamed(name string) bool {
	if c.IsJava {
		return isClassName(name, c.Name)
	}

	isAlias := func(alias string) bool { return isClassName(name, alias) }
	return c.Name == name || slices.ContainsFunc(c.Aliases, isAlias)
}

// Registry knows the plugins in some folders. It is safe for concurrent use.
type Registry struct {
	dirs       []string
	programDir string // see SetProgramDir
	hashFolder string // see SetHashFolder
	java       JavaConfig
	sockets    string // folder
	log        *slog.Logger

	ctx                  context.Context // ends with Close
	cancel               context.CancelFunc
	describing           sync.WaitGroup
	describingPermit     chan struct{} // bounds how many files are described at the same time
	describingJavaPermit chan struct{}
	scanning             sync.Mutex // held by a scan, so that an older one can't undo a newer one

	mu             sync.Mutex
	isClosed       bool
	files          map[string]*pluginFile // by path
	beingDescribed map[string]bool        // by path; false if the file has failed before and is only tried again
	described      chan struct{}          // closed, and replaced, when a file was described

	isOnDemand bool                     // only needed files are described; see demand.go
	demands    map[string]chan struct{} // by the name of a plugin

	warmTime   time.Duration  // how long a warm process waits for a caller; 0: none is kept. See warmprocesses.go
	warm       []*warmProcess // that nobody has taken yet
	warmKeeper sync.WaitGroup

	leaseTimeout time.Duration // see SetLease
	checkLease   func() error
	inherited    []string // environment variables, as NAME=value
}

// New returns a registry for some folders. They need not exist yet. It also removes the socket folders of workers that
// were killed.
func New(dirs []string, log *slog.Logger) (*Registry, error) {
	removeOldSockets()
	sockets, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", socketPrefix, os.Getpid())) // only its owner can read it
	if err != nil {
		return nil, fmt.Errorf("making the folder for plugin sockets: %w", err)
	}

	ctx, cancel := context.WithCancel(context.Background())
	return &Registry{
		dirs:                 dirs,
		sockets:              sockets,
		log:                  log,
		ctx:                  ctx,
		cancel:               cancel,
		describingPermit:     make(chan struct{}, maxDescribing),
		describingJavaPermit: make(chan struct{}, maxDescribingJava),
		files:                map[string]*pluginFile{},
		beingDescribed:       map[string]bool{},
		demands:              map[string]chan struct{}{},
		described:            make(chan struct{}),
	}, nil
}

// SetProgramDir adds a folder that also holds other programs, so only its files penstock-connector-* are started. It comes
// after the other folders. It must be called before the first scan.
func (r *Registry) SetProgramDir(dir string) { r.programDir = dir }

// allDirs returns the folders that may hold the executables of plugins.
func (r *Registry) allDirs() []string {
	if r.programDir == "" {
		return r.dirs
	}
	return append(slices.Clip(r.dirs), r.programDir)
}

// Close stops describing files, stops the warm processes, and removes the folder for sockets. All other processes must have been
// stopped.
func (r *Registry) Close() error {
	r.mu.Lock()
	r.isClosed = true
	r.mu.Unlock()

	r.cancel()
	r.describing.Wait()
	r.warmKeeper.Wait()
	return os.RemoveAll(r.sockets)
}

// All returns all connector classes by name, sinks before sources, as Kafka Connect lists them. The newest version
// of a class comes first. Of two files with the same version, that in the earlier folder counts.
func (r *Registry) All() []*ConnectorClass {
	return r.classesWhere(func(*ConnectorClass) bool { return true })
}

// allVersions returns the classes that a selector names, whatever their versions, in the order of All.
func (r *Registry) allVersions(wanted Selector) []*ConnectorClass {
	name := strings.TrimSpace(wanted.Class)
	own := ownName(name)
	return r.classesWhere(func(c *ConnectorClass) bool {
		return wanted.allowsPlugin(c) && (c.isNamed(name) || !c.IsJava && c.Name == own)
	})
}

func (r *Registry) classesWhere(isWanted func(*ConnectorClass) bool) (all []*ConnectorClass) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, f := range r.files {
		for _, c := range f.classes {
			if isWanted(c) {
				all = append(all, c)
			}
		}
	}
	dirs := r.allDirs()
	folderOf := func(c *ConnectorClass) int {
		return slices.IndexFunc(dirs, func(dir string) bool { return filepath.Clean(dir) == filepath.Dir(c.Path) })
	}
	slices.SortFunc(all, func(a, b *ConnectorClass) int {
		if order := cmp.Or(cmp.Compare(a.Type(), b.Type()), cmp.Compare(a.Name, b.Name)); order != 0 {
			return order
		}
		return cmp.Or(compareVersions(b.Version, a.Version), folderOf(a)-folderOf(b), cmp.Compare(a.Path, b.Path))
	})
	return slices.CompactFunc(all, func(a, b *ConnectorClass) bool { return a.Name == b.Name && a.Version == b.Version })
}

// Lookup is Select for any version.
func (r *Registry) Lookup(name string) *ConnectorClass { return r.Select(Selector{Class: name}) }

// Select returns a connector class by our own name, an alias that the plugin declares, or the name of a Java class. It
// returns nil if none is known, and only the next scan looks for it. If both a jar and one of our own connectors fit, ours is chosen,
// unless it yields to jars.
func (r *Registry) Select(wanted Selector) *ConnectorClass {
	var native, java *ConnectorClass
	for _, c := range r.allVersions(wanted) {
		switch {
		case !wanted.allows(c.Version):
		case c.IsJava:
			java = cmp.Or(java, c)
		default:
			native = cmp.Or(native, c)
		}
	}

	if native == nil && java == nil {
		r.needClass(wanted.Class)
	}

	if native != nil && wanted.prefersJarTo(native) {
		return cmp.Or(java, native)
	}
	return cmp.Or(native, java)
}

// Versions returns the installed versions of the selector's class, the newest first, whether it allows them or not.
func (r *Registry) Versions(wanted Selector) (versions []string) {
	for _, c := range r.allVersions(wanted) {
		versions = append(versions, c.Version)
	}
	return versions
}

// Find is like Select, but scans the folders first. The error is an *UnknownClassError or an *UnknownVersionError.
func (r *Registry) Find(ctx context.Context, wanted Selector) (*ConnectorClass, error) {
	r.needClass(wanted.Class)
	r.search(ctx, func() bool {
		class := r.Select(wanted)
		// Any file that is still being described may have a class that is preferred to one of Java, or the jar that ours yields to.
		return class != nil && !class.IsJava && !wanted.prefersJarTo(class) && !r.isDescribingVersionOf(class.Path)
	})
	if class := r.Select(wanted); class != nil {
		return class, nil
	}

	name := wanted.Class
	if versions := r.Versions(wanted); len(versions) > 0 {
		return nil, &UnknownVersionError{Selector: wanted, Installed: versions}
	}

	var known []string
	for _, c := range r.All() {
		known = append(known, c.Name)
	}
	known = slices.Compact(known)
	slices.SortStableFunc(known, func(a, b string) int {
		_, editsToA := connectapi.Nearest(name, []string{a})
		_, editsToB := connectapi.Nearest(name, []string{b})
		return editsToA - editsToB
	})
	return nil, &UnknownClassError{Class: name, Known: known, Dirs: r.dirs, JavaDirs: r.javaDirs(), Problems: r.Unavailable()}
}

// Problem is a file that can't be used as a plugin, and why.
type Problem struct {
	Path string
	Err  error
}

// Problems returns the files that can't be used, by path.
func (r *Registry) Problems() []Problem {
	r.mu.Lock()
	defer r.mu.Unlock()

	var problems []Problem
	for path, f := range r.files {
		if f.err != nil && !f.isBeingWritten {
			problems = append(problems, Problem{Path: path, Err: f.err})
		}
	}
	slices.SortFunc(problems, func(a, b Problem) int { return strings.Compare(a.Path, b.Path) })
	return problems
}
