package plugins

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/sandbox"
)

// socketPrefix begins the names of folders for sockets. The process id of the worker follows. It is short because the
// path of a socket may have only 108 bytes.
const socketPrefix = "pnstk-"

// launchSettings may stand in a file beside the plugin, with .yaml after its name.
type launchSettings struct {
	Args []string          `yaml:"args"`
	Env  map[string]string `yaml:"env"`
}

// SetLease sets how long plugins may write without hearing from this process, and a function that returns an error
// while this worker may have lost its place in the group. It holds for plugins that are started afterwards.
func (r *Registry) SetLease(timeout time.Duration, check func() error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.leaseTimeout, r.checkLease = timeout, check
}

// Inherit passes the named environment variables of this process to plugins. A name may end with *. It holds for plugins that
// are started afterwards.
func (r *Registry) Inherit(names []string) {
	inherited := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return !slices.ContainsFunc(names, func(name string) bool {
			prefix, isPattern := strings.CutSuffix(name, "*")
			return isPattern && strings.HasPrefix(variable, prefix) || strings.HasPrefix(variable, name+"=")
		})
	})

	r.mu.Lock()
	defer r.mu.Unlock()
	r.inherited = inherited
}

// command is an executable with its arguments.
type command struct {
	path string
	args []string
}

func (r *Registry) commandOf(c *ConnectorClass) (command, error) {
	if !c.IsJava {
		return command{path: c.Path}, nil
	}

	java, err := r.javaCommand(c.Path)
	if c.Name != "" { // otherwise the host finds and describes all classes
		java.args = append(java.args, "--"+c.Type(), c.Name)
	}
	return java, err
}

// Start starts a process of the plugin that has a connector class. The caller stops it.
func (r *Registry) Start(ctx context.Context, c *ConnectorClass, log *slog.Logger) (*host.Process, error) {
	return r.StartRestricted(ctx, c, Restrictions{}, log)
}

// Restrictions limit the plugin of a tenant. The zero value allows everything.
type Restrictions struct {
	Hosts   *httpclient.Allowlist // that the plugin is told to call only; nil: any
	Sandbox *sandbox.Policy       // may be nil

	// HashPrefix is the topic prefix of the source whose hashes of polled rows the plugin may use. It may be empty.
	HashPrefix string
}

// StartRestricted is like Start, with restrictions. It is the only place that starts plugins (I1).
func (r *Registry) StartRestricted(ctx context.Context, c *ConnectorClass, limits Restrictions, log *slog.Logger) (*host.Process, error) {
	command, err := r.commandOf(c)
	if err != nil {
		return nil, err
	}
	if err := verifyChecksum(command.path); err != nil {
		return nil, err
	}
	settings, err := readLaunchSettings(command.path + ".yaml")
	if err != nil {
		return nil, err
	}

	r.mu.Lock()
	timeout, checkLease, env := r.leaseTimeout, r.checkLease, slices.Clone(r.inherited)
	r.mu.Unlock()
	for name, value := range settings.Env { // of two with the same name, the later one counts
		env = append(env, name+"="+value)
	}

	options := host.Options{
		Path:       command.path,
		Args:       append(command.args, settings.Args...),
		Env:        append(env, limits.Hosts.Environment()...),
		Dir:        r.sockets,
		Log:        log,
		MaxSilence: timeout,
		CheckLease: checkLease,
	}
	if limits.Sandbox.DeniesAny() {
		exceptions := r.ownFilesOf(c, command, limits.HashPrefix)
		options.Launch = func(cmd *exec.Cmd, p *host.Process) error { return limits.Sandbox.Launch(cmd, p, exceptions) }
	}
	return host.Start(ctx, options)
}

// ownFilesOf returns what a plugin needs even if the operator keeps it in the data directory.
func (r *Registry) ownFilesOf(c *ConnectorClass, command command, hashPrefix string) sandbox.Exceptions {
	own := sandbox.Exceptions{Readable: []string{c.Path, command.path, filepath.Join(filepath.Dir(command.path), javaLibrariesName)}}
	if hashPrefix != "" && r.hashFolder != "" {
		spools := filepath.Join(r.hashFolder, "rows-*")
		own.Writable = append(own.Writable, filepath.Join(r.hashFolder, pollspec.FolderOf(hashPrefix)), spools)
	}
	return own
}

func readLaunchSettings(file string) (settings launchSettings, err error) {
	content, err := textfile.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return settings, nil
	}
	if err == nil {
		err = yaml.Unmarshal(content, &settings)
	}
	if err != nil {
		return settings, fmt.Errorf("reading the launch settings of a plugin, %s: %w", file, err)
	}
	return settings, nil
}

// removeOldSockets removes the socket folders of workers that don't run any more.
func removeOldSockets() {
	dirs, err := filepath.Glob(filepath.Join(os.TempDir(), socketPrefix+"*"))
	if err != nil {
		return
	}

	for _, dir := range dirs {
		name := strings.TrimPrefix(filepath.Base(dir), socketPrefix)
		text, _, _ := strings.Cut(name, "-")
		pid, err := strconv.Atoi(text)
		if err != nil || pid == os.Getpid() {
			continue
		}
		if isGone := syscall.Kill(pid, 0) == syscall.ESRCH; isGone {
			_ = os.RemoveAll(dir) // it may belong to another user, who will remove it
		}
	}
}
