//go:build amd64 || arm64

package sandbox

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/penstockio/penstock/internal/grants"
)

const actionVariable = "SANDBOX_TEST_ACTION"

func TestMain(m *testing.M) {
	action := os.Getenv(actionVariable)
	if action == "" {
		os.Exit(m.Run())
	}

	verb, target, _ := strings.Cut(action, " ")
	if err := act(verb, target); err != nil {
		fmt.Print(err)
		os.Exit(1)
	}
}

// act does in a child process what a plugin might do.
func act(verb, target string) (err error) {
	switch verb {
	case "sh":
		cmd := exec.Command("/bin/sh", "-ec", target)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
		return cmd.Run()
	case "get":
		response, err := http.Get(target)
		if err != nil {
			return err
		}
		return response.Body.Close()
	case "dial":
		_, err = net.Dial("unix", target)
	case "share":
		_, err = unix.Open(target, unix.O_RDWR|unix.O_CLOEXEC, 0)
	case "open-often":
		var opening sync.WaitGroup
		for range 8 {
			opening.Go(func() {
				for range 500 {
					if _, err := os.ReadFile(target); err != nil {
						panic(err)
					}
				}
			})
		}
		opening.Wait()
	}
	return err
}

// child is a process of this test program.
type child struct {
	cmd    *exec.Cmd
	done   chan struct{}
	reason atomic.Pointer[error]
}

func (c *child) Done() <-chan struct{} { return c.done }

func (c *child) KillFor(reason error) {
	c.reason.Store(&reason)
	_ = c.cmd.Process.Kill()
	_ = unix.Kill(-c.cmd.Process.Pid, unix.SIGKILL)
}

// machine is a folder with the files of a worker.
type machine struct {
	t          *testing.T
	dir        string
	policy     Policy
	exceptions Exceptions
}

func newMachine(t *testing.T) *machine {
	m := &machine{t: t, dir: t.TempDir()}
	m.policy.DataPaths = []string{m.path("server/data")}
	t.Setenv("HOME", m.path("home"))
	t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", m.path("token"))

	for _, name := range []string{
		"server/data/key", "disk/segment", "home/.ssh/id_ed25519", "home/.ssh/known_hosts", "home/.aws/credentials", "token", "public",
	} {
		m.must(os.MkdirAll(filepath.Dir(m.path(name)), 0o700))
		m.must(os.WriteFile(m.path(name), []byte("content of "+name), 0o600))
	}
	m.must(os.Symlink("server/data", m.path("link")))
	m.must(os.Symlink("server/data/new", m.path("dangling")))
	m.must(os.Symlink(m.path("disk"), m.path("server/data/log")))
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// run does an action in the sandbox. The error is the reason for which the process was killed, or else its own.
func (m *machine) run(action string, environment ...string) (output string, err error) {
	program, err := os.Executable()
	m.must(err)
	var out bytes.Buffer
	c := &child{cmd: exec.Command(program), done: make(chan struct{})}
	c.cmd.Dir, c.cmd.Stdout, c.cmd.SysProcAttr = m.dir, &out, &unix.SysProcAttr{Setpgid: true}
	c.cmd.Env = append(environment, actionVariable+"="+action, "PATH=/usr/bin:/bin")

	m.must(m.policy.Launch(c.cmd, c, m.exceptions))
	err = c.cmd.Wait()
	close(c.done)
	if reason := c.reason.Load(); reason != nil {
		err = *reason
	}
	return out.String(), err
}

func (m *machine) expect(action string, refused grants.Resource) {
	m.t.Helper()
	output, err := m.run(action)
	if refusedResource(err) != refused || refused == "" && err != nil || refused != "" && strings.Contains(output, "content") {
		m.t.Errorf("%s: got %v and the output %q, want a refusal of %q", action, err, output, refused)
	}
}

func TestFilesAreRefusedByWhicheverPath(t *testing.T) {
	m := newMachine(t)
	socket, err := net.Listen("unix", m.path("server/data/s"))
	m.must(err)
	defer socket.Close()

	for action, refused := range map[string]grants.Resource{
		"sh cat " + m.path("server/data/key"):               grants.DataDirectory,
		"sh cat home/../server/data/key":                    grants.DataDirectory,
		"sh cat link/key":                                   grants.DataDirectory,
		"sh cat link/../data/key":                           grants.DataDirectory,
		"sh cat disk/segment":                               grants.DataDirectory,
		"sh cd server; cat /proc/self/cwd/data/key":         grants.DataDirectory,
		"sh exec 7<server; cat /dev/fd/7/data/key":          grants.DataDirectory,
		"sh grep -r content server":                         grants.DataDirectory,
		"sh echo > dangling":                                grants.DataDirectory,
		"sh mkdir server/data/new":                          grants.DataDirectory,
		"sh rm server/data/key":                             grants.DataDirectory,
		"sh ln server/data/key hard":                        grants.DataDirectory,
		"sh mv server elsewhere":                            grants.DataDirectory,
		"dial link/s":                                       grants.DataDirectory,
		fmt.Sprintf("sh cat /proc/%d/cmdline", os.Getpid()): grants.DataDirectory,
		"sh cat home/.ssh/id_ed25519":                       grants.SSHKeys,
		"sh echo >> home/.ssh/known_hosts":                  grants.SSHKeys,
		"sh cat home/.aws/credentials":                      grants.CloudIdentity,
		"sh cat token":                                      grants.CloudIdentity,

		"sh cat public home/.ssh/known_hosts /proc/self/cmdline":   "",
		"sh mkdir server/database; echo > server/a; mv server/a b": "",
		"sh ! cat server/data/missing":                             "",
		"open-often public":                                        "",
	} {
		m.expect(action, refused)
	}

	if entries, _ := os.ReadDir(m.path("server/data")); len(entries) != 3 {
		t.Errorf("the data directory has %v", entries)
	}
}

func TestAGrantOpensOnlyItsResource(t *testing.T) {
	m := newMachine(t)

	m.policy.Granted = []grants.Resource{grants.DataDirectory, grants.CloudIdentity}

	m.expect("sh cat link/key token home/.aws/credentials", "")
	m.expect("sh cat home/.ssh/id_ed25519", grants.SSHKeys)
}

func TestAPluginGetsItsOwnFilesAndSharedMemory(t *testing.T) {
	m := newMachine(t)
	m.exceptions.Writable = []string{m.path("server/data/hashes/own"), m.path("server/data/hashes/rows-*")}
	fd, err := unix.MemfdCreate("rows", unix.MFD_CLOEXEC)
	m.must(err)
	defer unix.Close(fd)
	memory := fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), fd)

	m.expect("sh cd link; mkdir -p hashes/own/a; echo > hashes/own/a/b; echo > hashes/rows-1; rm -r hashes/own", "")
	m.expect("sh mkdir link/hashes/other", grants.DataDirectory)
	m.expect("share "+memory, "")
	m.expect("sh cat "+memory, grants.DataDirectory)
}

func TestAListenerIsRefusedByItsNameAndAfterARedirect(t *testing.T) {
	m := newMachine(t)
	var connections atomic.Int32
	own := httptest.NewUnstartedServer(http.NotFoundHandler())
	own.Config.ConnState = func(net.Conn, http.ConnState) { connections.Add(1) }
	own.Start()
	defer own.Close()
	redirecting := httptest.NewServer(http.RedirectHandler(own.URL, http.StatusFound))
	defer redirecting.Close()
	m.policy.Listeners = func() []netip.AddrPort { return []netip.AddrPort{own.Listener.Addr().(*net.TCPAddr).AddrPort()} }

	for _, url := range []string{own.URL, strings.Replace(own.URL, "127.0.0.1", "localhost", 1), redirecting.URL} {
		m.expect("get "+url, grants.Listeners)
	}
	if connections.Load() > 0 {
		t.Error("the listener got a connection")
	}

	m.policy.Granted = []grants.Resource{grants.Listeners}
	m.expect("get "+redirecting.URL, "")
}

func TestAPluginGetsNoCredentialsOfTheWorker(t *testing.T) {
	m := newMachine(t)
	environment := []string{"AWS_SECRET_ACCESS_KEY=canary", "AWS_PROFILE=canary", "AZURE_CLIENT_SECRET=canary", "AWS_REGION=north"}

	denied, err := m.run("sh env", environment...)
	m.must(err)
	m.policy.Granted = []grants.Resource{grants.CloudIdentity}
	granted, err := m.run("sh env", environment...)
	m.must(err)

	if strings.Contains(denied, "canary") || !strings.Contains(denied, "AWS_REGION=north") || !strings.Contains(denied, "cloud-identity") {
		t.Errorf("without the grant, the environment is %s", denied)
	}
	if strings.Count(granted, "canary") != 3 || strings.Contains(granted, "cloud-identity") {
		t.Errorf("with the grant, the environment is %s", granted)
	}
}
