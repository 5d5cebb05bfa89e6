package testenv

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// SSHD is an OpenSSH server with its own configuration and keys, which serves SFTP, and may forward connections.
type SSHD struct {
	restartable

	User        string
	KeyFile     string // with the user's private key
	Fingerprint string // of its Ed25519 host key
	KnownHosts  string // a file that has only its other host key
	Files       string // an empty folder in which the user may write

	forwarding string // lines of its configuration
}

const sshdConfig = `ListenAddress %s
HostKey %[2]s/ed25519
HostKey %[2]s/ecdsa
AuthorizedKeysFile %[2]s/authorized_keys
PidFile none
UsePAM no
StrictModes no
PasswordAuthentication no
KbdInteractiveAuthentication no
%[3]s
Subsystem sftp internal-sftp
ForceCommand internal-sftp -u 0
`

// NewSSHD starts a server. The caller has to kill it.
func NewSSHD() (*SSHD, error) { return newSSHD("DisableForwarding yes") }

func newSSHD(forwarding string) (*SSHD, error) {
	if err := Install("sshd"); err != nil {
		return nil, err
	}
	program, err := Lookup("sshd")
	if err != nil {
		return nil, err
	}

	dir := TempDir("pssshd")
	s := &SSHD{
		restartable: restartable{Port: FreePort(), name: "sshd", dir: dir},
		KeyFile:     filepath.Join(dir, "user"),
		KnownHosts:  filepath.Join(dir, "known_hosts"),
		Files:       filepath.Join(dir, "files"),
		forwarding:  forwarding,
	}
	if err := errors.Join(s.writeFiles(), os.Mkdir(s.Files, 0o755)); err != nil {
		return nil, err
	}

	var credential *syscall.Credential
	if s.User, credential, err = sshdAccount(dir); err != nil {
		return nil, err
	}
	s.command = func() *exec.Cmd {
		cmd := exec.Command(program, "-D", "-e", "-f", filepath.Join(dir, "config"))
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: credential}
		return cmd
	}
	return s, s.start()
}

func (s *SSHD) writeFiles() error {
	var errs []error
	write := func(name string, content []byte) {
		errs = append(errs, os.WriteFile(filepath.Join(s.dir, name), content, 0o600))
	}
	writeKey := func(name string, key any) ssh.PublicKey { // the keys below are valid
		block, _ := ssh.MarshalPrivateKey(key, "")
		signer, _ := ssh.NewSignerFromKey(key)
		write(name, pem.EncodeToMemory(block))
		return signer.PublicKey()
	}

	_, userKey, _ := ed25519.GenerateKey(nil)
	_, hostKey, _ := ed25519.GenerateKey(nil)
	otherHostKey, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	s.Fingerprint = ssh.FingerprintSHA256(writeKey("ed25519", hostKey))
	write("known_hosts", []byte(knownhosts.Line([]string{s.Addr()}, writeKey("ecdsa", otherHostKey))+"\n"))
	write("authorized_keys", ssh.MarshalAuthorizedKey(writeKey("user", userKey)))
	write("config", fmt.Appendf(nil, sshdConfig, s.Addr(), s.dir, s.forwarding))
	return errors.Join(errs...)
}

// sshdAccount returns the user who runs the server and logs in. For root it is daemon, who then owns the folder, since a server
// of root needs an account and a folder in the system.
func sshdAccount(dir string) (name string, _ *syscall.Credential, _ error) {
	if os.Getuid() != 0 {
		current, err := user.Current()
		if err != nil {
			return "", nil, err
		}
		return current.Username, nil, nil
	}

	account, err := user.Lookup("daemon")
	if err != nil {
		return "", nil, err
	}
	uid, _ := strconv.Atoi(account.Uid)
	gid, _ := strconv.Atoi(account.Gid)
	err = filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error { return errors.Join(err, os.Chown(path, uid, gid)) })
	return account.Username, &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, err
}

// StartSSHD is like NewSSHD for a test, at whose end the server is killed.
func StartSSHD(t testing.TB) *SSHD {
	t.Helper()
	return startSSHD(t, "DisableForwarding yes")
}

// BehindBastion is a name for 127.0.0.1 that the C library of the SSH server accepts, and that Go refuses without asking DNS. So a
// connection to it only succeeds through a tunnel.
const BehindBastion = "127.1"

// StartBastion is like StartSSHD for a server that forwards connections, but only to some ports of [BehindBastion].
func StartBastion(t testing.TB, ports ...int) *SSHD {
	t.Helper()
	forwarding := "AllowTcpForwarding local\nPermitOpen"
	for _, port := range ports {
		forwarding += fmt.Sprintf(" %s:%d", BehindBastion, port)
	}
	return startSSHD(t, forwarding)
}

func startSSHD(t testing.TB, forwarding string) *SSHD {
	t.Helper()
	NeedServers(t)
	s, err := newSSHD(forwarding)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	return s
}

// Settings returns those with which a connector logs in.
func (s *SSHD) Settings() map[string]string {
	return map[string]string{
		"sftp.host":                 "127.0.0.1",
		"sftp.port":                 strconv.Itoa(s.Port),
		"sftp.username":             s.User,
		"tls.pemfile":               s.KeyFile,
		"sftp.host.key.fingerprint": s.Fingerprint,
	}
}

// Kill ends the server with SIGKILL, and its connections, whose processes have groups of their own.
func (s *SSHD) Kill() {
	select {
	case <-s.process.done:
		return
	default:
	}

	sessions := s.Sessions()
	s.restartable.Kill()
	for _, pid := range sessions {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
	}
}

// Sessions returns the processes that serve the server's connections.
func (s *SSHD) Sessions() []int { return descendantsOf(s.process.cmd.Process.Pid) }

// descendantsOf returns the children of a process with one thread, and theirs.
func descendantsOf(parent int) (pids []int) {
	list, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", parent)) // empty if it has ended
	for field := range strings.FieldsSeq(string(list)) {
		if pid, err := strconv.Atoi(field); err == nil {
			pids = append(append(pids, pid), descendantsOf(pid)...)
		}
	}
	return pids
}

// Start starts a killed server again.
func (s *SSHD) Start(t testing.TB) {
	t.Helper()
	if err := s.start(); err != nil {
		t.Fatal(err)
	}
}
