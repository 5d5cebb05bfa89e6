package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const imageUser = 65532

// image is the image as umoci has unpacked it.
type image struct{ bundle string }

func unpackImage(t *testing.T, plugins ...string) image {
	t.Helper()
	dir := t.TempDir()
	run(t, "tar", "-x", "-f", buildPackage(t, "image.sh", "022", plugins...), "-C", dir)
	run(t, "umoci", "unpack", "--image", dir+":v1.2.3", dir+"/bundle")
	return image{dir + "/bundle"}
}

// container runs the image with crun, on a read-only root and without capabilities. Its network has only loopback.
type container struct {
	args    []string          // nil: those of the image
	env     []string          // besides those of the image
	volumes map[string]string // folders and files of the host, by their paths in the container
	netns   string            // the path of its network namespace; "": one of its own

	dir  string
	cmd  *exec.Cmd
	done chan struct{}
}

// newVolume returns a folder that the user of the image can write.
func newVolume(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	check(t, os.Chown(dir, imageUser, imageUser))
	return dir
}

func (c *container) spec(t *testing.T, i image) map[string]any {
	var unpacked struct {
		Process struct {
			User      map[string]any
			Args, Env []string
			Cwd       string
		}
	}
	check(t, json.Unmarshal([]byte(readFile(t, i.bundle+"/config.json")), &unpacked))
	process := unpacked.Process
	if c.args != nil {
		process.Args = slices.Concat(process.Args[:1], c.args)
	}

	type object = map[string]any
	mounts := []object{
		{"destination": "/proc", "type": "proc", "source": "proc"},
		{"destination": "/dev", "type": "tmpfs", "source": "tmpfs"},
	}
	for path, source := range c.volumes {
		mounts = append(mounts, object{"destination": path, "type": "bind", "source": source, "options": []string{"bind"}})
	}
	network := object{"type": "network"}
	if c.netns != "" {
		network["path"] = c.netns
	}

	return object{
		"ociVersion": "1.0.2",
		"root":       object{"path": i.bundle + "/rootfs", "readonly": true},
		"mounts":     mounts,
		"linux":      object{"namespaces": []object{{"type": "mount"}, {"type": "pid"}, {"type": "ipc"}, network}},
		"process": object{
			"user":            process.User,
			"args":            process.Args,
			"env":             (&exec.Cmd{Env: slices.Concat(process.Env, c.env)}).Environ(), // the last of a name counts
			"cwd":             process.Cwd,
			"noNewPrivileges": true,
		},
	}
}

// crun returns a command that uses no cgroups. It sees an empty folder in their place, since crun refuses to run on a
// machine that mixes both versions of them.
func (c *container) crun(args ...string) *exec.Cmd {
	const script = `mount -t tmpfs none /sys/fs/cgroup; exec crun --cgroup-manager=disabled --root "$@"`
	return exec.Command("unshare", slices.Concat([]string{"--mount", "sh", "-ec", script, "sh", c.dir + "/state"}, args)...)
}

func (c *container) start(t *testing.T, i image) {
	t.Helper()
	c.dir, c.done = t.TempDir(), make(chan struct{})
	spec, err := json.Marshal(c.spec(t, i))
	check(t, err)
	writeFile(t, c.dir+"/config.json", string(spec))
	log, err := os.Create(c.dir + "/log")
	check(t, err)
	defer log.Close()

	c.cmd = c.crun("run", "--bundle", c.dir, "penstock")
	c.cmd.Stdout, c.cmd.Stderr = log, log
	check(t, c.cmd.Start())
	go func() {
		_ = c.cmd.Wait() // stop returns the exit code
		close(c.done)
	}()
	t.Cleanup(func() {
		if c.stop(); t.Failed() {
			t.Logf("the log of %v:\n%s", c.args, c.log(t))
		}
	})
}

func (c *container) log(t *testing.T) string { return readFile(t, filepath.Join(c.dir, "log")) }

// stop sends SIGTERM, which crun passes on, and returns the exit code.
func (c *container) stop() int {
	_ = c.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
	<-c.done
	return c.cmd.ProcessState.ExitCode()
}

// exec runs a command of penstock in the container.
func (c *container) exec(t *testing.T, command string) (output string, _ error) {
	t.Helper()
	var spec struct{ Process map[string]any }
	check(t, json.Unmarshal([]byte(readFile(t, c.dir+"/config.json")), &spec))
	spec.Process["args"] = strings.Fields("penstock " + command)
	process, err := json.Marshal(spec.Process)
	check(t, err)
	writeFile(t, c.dir+"/process.json", string(process))

	printed, err := c.crun("exec", "--process", c.dir+"/process.json", "penstock").CombinedOutput()
	c.expectRunning(t)
	return string(printed), err
}

// await runs a command until it prints a text.
func (c *container) await(t *testing.T, command, text string) {
	t.Helper()
	var output string
	defer func() { t.Logf("$ penstock %s\n%s", command, output) }()
	testenv.Eventually(t, 2*time.Minute, fmt.Sprintf("it prints %q", text), func() bool {
		output, _ = c.exec(t, command)
		return strings.Contains(output, text)
	})
}

// expectOutput runs each of some commands once. All have to succeed, and the last has to print a text.
func (c *container) expectOutput(t *testing.T, commands []string, text string) {
	t.Helper()
	for i, command := range commands {
		output, err := c.exec(t, command)
		if isLast := i == len(commands)-1; err != nil || isLast && !strings.Contains(output, text) {
			t.Fatalf("penstock %s: %v\n%s", command, err, output)
		}
	}
}

func (c *container) expectRunning(t *testing.T) {
	t.Helper()
	select {
	case <-c.done:
		t.Fatal("the container has ended")
	default:
	}
}

// copyingConnectors copy the file /tmp/in into the topic lines.
const copyingConnectors = `
name: in
config: {connector.class: file-source, file: /tmp/in, topic: lines}
`

func TestTheImageRunsWithoutUsersOnlyOnLoopback(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	skipUnlessRoot(t)
	i := unpackImage(t)
	volumes := map[string]string{"/tmp": newVolume(t), "/var/lib/penstock": newVolume(t)}
	writeFile(t, volumes["/tmp"]+"/in", "hello\n")
	writeFile(t, volumes["/tmp"]+"/in.yaml", copyingConnectors)

	c := &container{volumes: volumes}
	c.start(t, i)
	c.await(t, "connector apply -f /tmp/in.yaml", "created")
	c.await(t, "topic consume lines", "hello")
	if code := c.stop(); code != 0 {
		t.Errorf("after SIGTERM the exit code is %d", code)
	}
	if owner := run(t, "stat", "-c", "%u", volumes["/var/lib/penstock"]+"/data/meta"); owner != fmt.Sprintln(imageUser) {
		t.Errorf("the data belongs to user %s", owner)
	}

	exposed := &container{volumes: volumes, env: []string{"PENSTOCK_LISTENERS=http://0.0.0.0:8083"}}
	exposed.start(t, i)
	testenv.Eventually(t, time.Minute, "the server says how to make a user", func() bool {
		return strings.Contains(exposed.log(t), "PENSTOCK_BOOTSTRAP_USER")
	})
	if exposed.stop() == 0 {
		t.Error("a server without users has listened on all addresses")
	}
}
