package host

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/penstockio/penstock/internal/plugin/connectpb"
	"github.com/penstockio/penstock/internal/wait"
)

// Options configure a plugin's process.
type Options struct {
	Path string       // the executable
	Args []string     // without the name of the executable
	Env  []string     // KEY=VALUE; the plugin gets these variables and those of the protocol, and no others (I2)
	Log  *slog.Logger // gets the output of the plugin; nil: slog.Default()

	// Dir is an existing folder of mode 0700, in which a folder for the plugin's socket and temporary files is made.
	// Its path must be short. Empty: the system's folder for temporary files.
	Dir string

	StartTimeout time.Duration // until the plugin answers; 0: 30 s
	CallTimeout  time.Duration // of a call, and of opening a task; 0: 60 s
	StopTimeout  time.Duration // until a plugin that was asked to end is killed; 0: 5 s

	// AnswerTimeout is how long the plugin's server may be silent before the process is killed; 0: 30 s.
	AnswerTimeout time.Duration

	// MaxSilence is how long the plugin may write without hearing from this process; 0: no limit. The plugin
	// hears its health checks. They stop while CheckLease returns an error, because another worker may have
	// the plugin's tasks then.
	MaxSilence time.Duration
	CheckLease func() error // nil: the lease is always valid

	// Launch starts the command of a process in the place of cmd.Start, for example in a sandbox. It may change the
	// environment. The thread that starts the command must last until the process is done. It may be nil.
	Launch func(cmd *exec.Cmd, p *Process) error

	MaxMessageBytes int // size of the largest gRPC message, and so of the largest record; 0: 64 MiB
}

func (o *Options) setDefaults() error {
	if o.Log == nil {
		o.Log = slog.Default()
	}
	o.StartTimeout = cmp.Or(o.StartTimeout, 30*time.Second)
	o.CallTimeout = cmp.Or(o.CallTimeout, time.Minute)
	o.StopTimeout = cmp.Or(o.StopTimeout, 5*time.Second)
	o.AnswerTimeout = cmp.Or(o.AnswerTimeout, 30*time.Second)
	o.MaxMessageBytes = cmp.Or(o.MaxMessageBytes, connectpb.DefaultMaxMessage)
	if o.MaxMessageBytes < 1<<16 || o.MaxMessageBytes > connectpb.MaxMessage {
		return fmt.Errorf("starting plugin %s: a message limit of %d bytes is not between 64 KiB and 2 GiB",
			o.Path, o.MaxMessageBytes)
	}
	return nil
}

// Process is a running plugin. Its methods are safe for concurrent use.
type Process struct {
	opts      Options
	socketDir string // contains the plugin's socket, and is its TMPDIR
	cmd       *exec.Cmd
	tree      *processTree
	output    *outputLog
	stderr    lastLines
	readers   sync.WaitGroup // of stdout and stderr

	client *plugin.Client // go-plugin's; attached after we have read the handshake ourselves, see connection.go
	conn   *grpc.ClientConn
	api    connectpb.ConnectorClient
	tables connectpb.TablesClient

	exited         chan struct{}         // closed when the process has ended
	exitStatus     string                // how it ended; valid when exited is closed
	isUnresponsive atomic.Bool           // it was killed because its server did not answer
	killedFor      atomic.Pointer[error] // see KillFor
	done           chan struct{}         // closed when the process has ended and its output was read

	stopOnce sync.Once
	stopping chan struct{} // closed when Stop is called
	stopped  chan struct{} // closed when Stop has finished
}

// Start starts a plugin and waits until it answers. If the plugin is at fault, the error is a [*StartError]. The process
// lives on when ctx ends later.
func Start(ctx context.Context, opts Options) (*Process, error) {
	if err := opts.setDefaults(); err != nil {
		return nil, err
	}
	p := &Process{
		opts:     opts,
		exited:   make(chan struct{}),
		done:     make(chan struct{}),
		stopping: make(chan struct{}),
		stopped:  make(chan struct{}),
	}
	p.output = newOutputLog(opts.Log, &p.stderr)
	ctx, cancel := context.WithTimeoutCause(ctx, opts.StartTimeout, errStartTimeout)
	defer cancel()

	if err := p.makeSocketDir(); err != nil {
		return nil, fmt.Errorf("starting plugin %s: %w", opts.Path, err)
	}
	firstLine, err := p.launch()
	if err != nil {
		p.removeSocketDir()
		return nil, &StartError{Path: opts.Path, Reason: NotExecutable, Err: err}
	}

	addr, err := p.waitForHandshake(ctx, firstLine)
	if err == nil {
		err = p.connect(ctx, addr)
	}
	if err != nil {
		p.Kill()
		return nil, err
	}
	go p.watchHealth()
	return p, nil
}

// makeSocketDir makes a folder for this process alone, since a killed process leaves its socket behind. The folder is
// also the plugin's TMPDIR, so its temporary files take space in Options.Dir, and Stop removes them.
func (p *Process) makeSocketDir() (err error) {
	prefix := "p" // short, because the path of a unix socket has at most about 100 bytes
	if p.opts.Dir == "" {
		prefix = "psk" // in the system's temporary folder, people should see that it is Penstock's
	}
	p.socketDir, err = os.MkdirTemp(p.opts.Dir, prefix)
	if err != nil {
		return fmt.Errorf("making a folder for its socket: %w", err)
	}

	const maxPath = 100 // of a unix socket; the limit is 108 bytes on Linux and 104 elsewhere
	if len(filepath.Join(p.socketDir, "plugin1234567890")) > maxPath {
		p.removeSocketDir()
		return fmt.Errorf("the folder for sockets, %s, has too long a name: a unix socket's path may have %d bytes",
			filepath.Dir(p.socketDir), maxPath)
	}
	return nil
}

func (p *Process) removeSocketDir() {
	_ = os.RemoveAll(p.socketDir)
}

// launch starts the process, and goroutines that read its output and wait for its end. The channel receives
// the first line that the process writes to stdout, or "" if it writes none.
func (p *Process) launch() (firstLine <-chan string, err error) {
	p.tree = newProcessTree(p.log())
	p.cmd = exec.Command(p.opts.Path, p.opts.Args...)
	p.cmd.Env = p.environment()
	p.cmd.SysProcAttr = processAttributes()

	stdout, stdoutWriter, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	stderr, stderrWriter, err := os.Pipe()
	if err != nil {
		_, _ = stdout.Close(), stdoutWriter.Close()
		return nil, err
	}

	p.cmd.Stdout, p.cmd.Stderr = stdoutWriter, stderrWriter
	if p.opts.Launch != nil {
		err = p.opts.Launch(p.cmd, p)
	} else {
		err = startCommand(p.cmd)
	}
	_, _ = stdoutWriter.Close(), stderrWriter.Close()
	if err != nil {
		_, _ = stdout.Close(), stderr.Close()
		return nil, err
	}

	first := make(chan string, 1)
	p.readers.Go(func() { p.readStdout(stdout, first) })
	p.readers.Go(func() { p.output.copyLines(stderr, stderrOutput) })
	go p.waitForExit(stdout, stderr)
	return first, nil
}

// environment returns the variables of the plugin's process. The slice is never nil, which would mean all
// variables of this process (I2).
func (p *Process) environment() []string {
	environment := append([]string{}, p.opts.Env...)
	environment = append(environment,
		connectpb.CookieKey+"="+connectpb.CookieValue,
		"PLUGIN_PROTOCOL_VERSIONS="+strconv.Itoa(connectpb.ProtocolVersion),
		connectpb.SocketDirKey+"="+p.socketDir,
		connectpb.MaxMessageKey+"="+strconv.Itoa(p.opts.MaxMessageBytes),
		"TMPDIR="+p.socketDir)
	if p.opts.MaxSilence > 0 {
		environment = append(environment, connectpb.SilenceKey+"="+strconv.FormatInt(p.opts.MaxSilence.Milliseconds(), 10))
	}
	return append(environment, p.tree.environment()...)
}

// readStdout passes on the first line, which should be the handshake, and logs the others.
func (p *Process) readStdout(stdout io.Reader, firstLine chan<- string) {
	r := bufio.NewReaderSize(stdout, maxLineBytes)
	line, _ := r.ReadSlice('\n')
	firstLine <- string(line)
	p.output.copyLines(r, stdoutOutput)
}

// waitForExit closes exited and done when the process has ended.
func (p *Process) waitForExit(stdout, stderr *os.File) {
	if err := p.tree.killAfterExit(p.cmd.Process.Pid); err != nil {
		p.log().Error("a plugin left processes behind", "error", err)
	}
	p.exitStatus = "exit status 0"
	if err := p.cmd.Wait(); err != nil {
		p.exitStatus = err.Error()
	}
	close(p.exited)

	// Usually the output ends now. But a process that could not be killed may hold it open.
	outputRead := make(chan struct{})
	go func() {
		p.readers.Wait()
		close(outputRead)
	}()
	select {
	case <-outputRead:
	case <-time.After(time.Second):
	}
	_, _ = stdout.Close(), stderr.Close()
	<-outputRead

	p.output.reportDropped()
	close(p.done)
}

// SetLog takes the place of [Options.Log] from now on.
func (p *Process) SetLog(log *slog.Logger) {
	p.output.log.Store(log)
}

func (p *Process) log() *slog.Logger {
	return p.output.log.Load()
}

// PID returns the id of the process.
func (p *Process) PID() int {
	return p.cmd.Process.Pid
}

// Stderr returns the last lines that the process has written to stderr, about 4 KiB.
func (p *Process) Stderr() string {
	return p.stderr.String()
}

// Done returns a channel that is closed when the process has ended, for whatever reason.
func (p *Process) Done() <-chan struct{} {
	return p.done
}

// Err returns nil while the process runs. Afterwards it returns an [*ExitError] that says how it ended.
func (p *Process) Err() error {
	if !wait.IsClosed(p.done) {
		return nil
	}
	exit := &ExitError{Path: p.opts.Path, Status: p.exitStatus, Stderr: p.Stderr()}
	if p.isUnresponsive.Load() {
		exit.Status = fmt.Sprintf("it had not responded for %v and was killed", p.opts.AnswerTimeout)
	}
	if reason := p.killedFor.Load(); reason != nil {
		exit.Status, exit.KilledFor = (*reason).Error(), *reason
	}
	return exit
}

// Stop ends the process, and returns when it and all that it has started are gone. The process is asked to
// end first, and killed if it does not within the StopTimeout, or when ctx ends. In that case Stop returns an
// error. Streams of tasks break, so they should be closed before.
func (p *Process) Stop(ctx context.Context) error {
	isFirstCall := false
	p.stopOnce.Do(func() {
		isFirstCall = true
		close(p.stopping)
	})
	if !isFirstCall {
		defer context.AfterFunc(ctx, p.killProcess)()
		<-p.stopped
		return nil
	}
	defer close(p.stopped)

	err := p.terminate(ctx)
	p.killProcess()
	<-p.done
	p.tree.killSnapshot(p.PID())
	if p.client != nil {
		p.client.Kill() // closes the connection
	}
	p.removeSocketDir()
	return err
}

// terminate asks the process to end and waits for that. An error means that it still runs.
func (p *Process) terminate(ctx context.Context) error {
	if wait.IsClosed(p.done) {
		return nil
	}
	p.tree.snapshot(p.PID())
	_ = terminate(p.cmd.Process)

	timeout := time.NewTimer(p.opts.StopTimeout)
	defer timeout.Stop()
	select {
	case <-p.done:
		return nil
	case <-timeout.C:
		return fmt.Errorf("stopping plugin %s: it did not end within %v and was killed", p.opts.Path, p.opts.StopTimeout)
	case <-ctx.Done():
		return fmt.Errorf("stopping plugin %s: it was killed: %w", p.opts.Path, context.Cause(ctx))
	}
}

// Kill is like Stop, but does not wait for the process to end by itself.
func (p *Process) Kill() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = p.Stop(ctx)
}

// killProcess kills the process itself. waitForExit then kills what it has started.
func (p *Process) killProcess() {
	_ = p.cmd.Process.Kill()
}

// explain returns why a call or a stream has failed with a gRPC error. When a process ends, that first shows
// as a broken connection. So after such an error it waits a moment for the end of the process, and returns
// the [*ExitError].
func (p *Process) explain(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return errors.Join(err, context.Cause(ctx))
	}
	if !isConnectionError(err) {
		return err
	}

	timeout := time.NewTimer(2 * time.Second)
	defer timeout.Stop()
	select {
	case <-p.done:
		return p.Err()
	case <-timeout.C:
		return err
	case <-ctx.Done():
		return errors.Join(err, context.Cause(ctx))
	}
}

// isConnectionError reports whether an error may come from a broken connection.
func isConnectionError(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.Canceled, codes.Internal, codes.Unknown:
		return true
	}
	return errors.Is(err, io.EOF) || errors.Is(err, os.ErrClosed)
}
