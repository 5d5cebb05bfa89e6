package deploy

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:norace What these tests check runs in other processes.

func TestMain(m *testing.M) { testenv.Main(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	check(t, err)
	return string(content)
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o755))
	check(t, os.WriteFile(path, []byte(content), 0o644))
}

// run returns the output of a command that has to succeed.
func run(t *testing.T, command ...string) string {
	t.Helper()
	output, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, output)
	}
	return string(output)
}

// TestTheUnitStartsAServer does what systemd does: it runs the unit's command, and waits until that says it is ready.
func TestTheUnitStartsAServer(t *testing.T) {
	command := regexp.MustCompile(`(?m)^ExecStart=penstock server (.*)`).FindStringSubmatch(readFile(t, "penstock.service"))
	if command == nil {
		t.Fatal("the unit starts no server")
	}
	here, err := os.Getwd()
	check(t, err)
	s := testenv.NewPenstock(t, nil, strings.Fields(strings.ReplaceAll(command[1], "/etc/penstock", here))...)
	address := filepath.Join(testenv.TempDir("notify"), "socket")
	systemd, err := net.ListenPacket("unixgram", address)
	check(t, err)
	defer systemd.Close()
	s.Env = []string{"NOTIFY_SOCKET=" + address}

	s.Start(t)

	message := make([]byte, 100)
	check(t, systemd.SetDeadline(time.Now().Add(10*time.Second)))
	if n, _, err := systemd.ReadFrom(message); string(message[:n]) != "READY=1" {
		t.Errorf("systemd got %q, %v", message[:n], err)
	}
	if strings.Contains(s.Log(), "unknown") {
		t.Errorf("penstock.properties has an unknown key:\n%s", s.Log())
	}
}

func TestTheUnitAllowsWhatTheAccessChecksNeed(t *testing.T) {
	unit := readFile(t, "penstock.service")

	for setting, needed := range map[string]string{
		"SystemCallFilter":        "seccomp",    // for package sandbox; it is not in @system-service
		"RestrictAddressFamilies": "AF_NETLINK", // for package localuser
	} {
		if !regexp.MustCompile(`(?m)^` + setting + `=[^~\n]*\b` + needed + `\b`).MatchString(unit) {
			t.Errorf("%s lacks %s", setting, needed)
		}
	}
}
