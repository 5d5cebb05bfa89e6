package java

import (
	"bufio"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

//go:embed host.jar
var hostJar []byte

// nativeAccessOption is unknown before Java 17, so an older Java ends with its name in the message.
const nativeAccessOption = "--enable-native-access"

// process is the process of a JVM.
type process struct {
	cmd         *exec.Cmd
	heap        string
	dir         string // for its temporary files
	output      *io.PipeWriter
	jvmMessages chan []string // receives the result of copyOutput
	killedFor   atomic.Pointer[error]
}

// startProcess starts a JVM. Its standard input is the other end of the returned socket.
func startProcess(o options, s machineSettings) (_ *process, _ net.Conn, err error) {
	dir, err := os.MkdirTemp("", "java")
	if err != nil {
		return nil, nil, err
	}
	defer func() {
		if err != nil {
			_ = os.RemoveAll(dir)
		}
	}()
	if err := os.WriteFile(filepath.Join(dir, "host.jar"), hostJar, 0o600); err != nil {
		return nil, nil, err
	}

	conn, childEnd, err := socketPair()
	if err != nil {
		return nil, nil, err
	}
	defer childEnd.Close() //nolint:errcheck // the child has its own

	printed, output := io.Pipe()
	p := &process{heap: s.heap, dir: dir, output: output, jvmMessages: make(chan []string, 1)}
	p.cmd = exec.Command(o.java, arguments(o, s, dir)...)
	p.cmd.Env = append([]string{"LC_ALL=C.UTF-8"}, os.Environ()...) // otherwise the names of files can only be ASCII
	p.cmd.Stdin, p.cmd.Stdout, p.cmd.Stderr = childEnd, output, output
	p.cmd.WaitDelay = time.Second // for children of the JVM that keep its output open
	if err := p.cmd.Start(); err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}

	go func() { p.jvmMessages <- copyOutput(printed) }()
	return p, conn, nil
}

// arguments returns the command line of a JVM. The user's arguments come last, so they count.
func arguments(o options, s machineSettings, dir string) []string {
	own := []string{
		"-Xmx" + s.heap,
		"-XX:+ExitOnOutOfMemoryError",
		"-XX:-UsePerfData",
		"-XX:-CreateCoredumpOnCrash",
		"-XX:ErrorFile=" + filepath.Join(dir, "crash.log"),
		// Codecs and drivers use native libraries and sun.misc.Unsafe, and Java 24 and later warn of both. The second
		// is set as a property, since Java 17 refuses the option --sun-misc-unsafe-memory-access.
		nativeAccessOption + "=ALL-UNNAMED",
		"-Dsun.misc.unsafe.memory.access=allow",
		"-Djava.io.tmpdir=" + dir,
		"-Djava.awt.headless=true",
		"-Dorg.apache.kafka.automatic.config.providers=none", // or each Kafka client would read any file that its keys name
		"-Dpenstock.log.level=" + s.logLevel,
		"-cp", filepath.Join(dir, "host.jar") + string(os.PathListSeparator) + filepath.Join(o.libraries, "*"),
	}

	choosesCollector := func(arg string) bool { return strings.HasPrefix(arg, "-XX:+Use") && strings.HasSuffix(arg, "GC") }
	if !slices.ContainsFunc(o.jvmArgs, choosesCollector) { // Java refuses two
		own = append(own, "-XX:+UseSerialGC")
	}
	return slices.Concat(own, o.jvmArgs, []string{"io.penstock.host.Main", o.jars})
}

func socketPair() (own net.Conn, child *os.File, err error) {
	syscall.ForkLock.RLock() // so that no other child inherits them
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fds[0])
		syscall.CloseOnExec(fds[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, nil, err
	}

	ownFile, child := os.NewFile(uintptr(fds[0]), "java"), os.NewFile(uintptr(fds[1]), "java")
	defer ownFile.Close() //nolint:errcheck // the connection has its own
	if own, err = net.FileConn(ownFile); err != nil {
		return nil, nil, errors.Join(err, child.Close())
	}
	return own, child, nil
}

// copyOutput copies what a JVM prints to stderr, and so to the worker's log. It returns the last lines that are no JSON. Those
// come from the JVM itself, and say why it has ended.
func copyOutput(printed io.Reader) (jvmMessages []string) {
	const maxLines, maxLength = 12, 300

	lines := bufio.NewReaderSize(printed, 64<<10)
	for isAtStart := true; ; {
		line, err := lines.ReadSlice('\n')
		_, _ = os.Stderr.Write(line)

		text := strings.Trim(string(line[:min(len(line), maxLength)]), "# \t\r\n")
		if isAtStart && text != "" && line[0] != '{' {
			jvmMessages = append(jvmMessages[max(len(jvmMessages)-maxLines+1, 0):], text)
		}
		isAtStart = err == nil
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return jvmMessages
		}
	}
}

func (p *process) kill(reason error) {
	p.killedFor.CompareAndSwap(nil, &reason)
	_ = p.cmd.Process.Kill()
}

// wait waits until the process has ended, and returns why it did.
func (p *process) wait() error {
	_ = p.cmd.Wait()
	_ = p.output.Close()
	words := strings.Join(<-p.jvmMessages, "; ")
	_ = os.RemoveAll(p.dir)

	switch reason := p.killedFor.Load(); {
	case reason != nil:
		return *reason
	case strings.Contains(words, "OutOfMemoryError: Java heap space"):
		return fmt.Errorf("the connector's Java heap of %s is full: raise %s in its configuration, or let the "+
			"connector hold fewer records, as Debezium does with max.queue.size.in.bytes", p.heap, heapKey)
	case strings.Contains(words, "Unrecognized option: "+nativeAccessOption):
		return fmt.Errorf("%s is older than Java 17: install a newer one, or set the worker's java.home", p.cmd.Path)
	case words == "":
		return fmt.Errorf("the connector's Java process has ended (%s)", p.cmd.ProcessState)
	}
	return fmt.Errorf("the connector's Java process has ended (%s): %s", p.cmd.ProcessState, words)
}
