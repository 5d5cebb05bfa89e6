package localsocket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

const fileName = "admin.sock"

// maxAddressBytes is what the address of a Unix socket can hold on all systems.
const maxAddressBytes = 100

// Path returns the path of the socket in a data directory.
func Path(dataDir string) string { return filepath.Join(dataDir, fileName) }

// Conn is a connection that a listener has accepted.
type Conn struct {
	*net.UnixConn
	UID int // of the client's process
}

type listener struct {
	*net.UnixListener
	path      string
	owner     int
	onRefusal func(why string)
}

// Listen opens the socket, and replaces one that a crashed server has left. So the caller must hold the lock of the directory.
// The listener returns a *Conn for each client that runs as the directory's owner or as root. It calls onRefusal for others.
func Listen(dataDir string, onRefusal func(why string)) (net.Listener, error) {
	info, err := os.Stat(dataDir)
	if err != nil {
		return nil, err
	}
	l := &listener{path: Path(dataDir), owner: int(info.Sys().(*syscall.Stat_t).Uid), onRefusal: onRefusal}
	if err := os.Remove(l.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	err = withAddress(dataDir, func(address string) (err error) {
		l.UnixListener, err = net.ListenUnix("unix", &net.UnixAddr{Name: address, Net: "unix"})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", l.path, err)
	}
	l.SetUnlinkOnClose(false) // its address may no longer lead to the file

	if err := os.Chmod(l.path, 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return nil, err
		}

		switch uid, err := peerUID(conn); {
		case err != nil:
			l.onRefusal(err.Error())
		case uid != l.owner && uid != 0:
			l.onRefusal(fmt.Sprintf("user id %d does not own the data directory", uid))
		default:
			return &Conn{UnixConn: conn, UID: uid}, nil
		}
		_ = conn.Close()
	}
}

func (l *listener) Close() error {
	if err := l.UnixListener.Close(); err != nil {
		return err
	}
	_ = os.Remove(l.path) // the next server replaces it anyway
	return nil
}

// Dial connects to the socket in a data directory.
func Dial(ctx context.Context, dataDir string) (conn net.Conn, err error) {
	err = withAddress(dataDir, func(address string) (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, "unix", address)
		return err
	})
	return conn, err
}

// withAddress calls use with an address of the socket. A path that is too long is reached through a descriptor of its folder.
func withAddress(dataDir string, use func(address string) error) error {
	if path, err := filepath.Abs(Path(dataDir)); err == nil && len(path) <= maxAddressBytes {
		return use(path)
	}

	if runtime.GOOS != "linux" {
		return withLink(dataDir, use)
	}

	dir, err := os.Open(dataDir)
	if err != nil {
		return err
	}
	defer dir.Close()
	return use(fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), fileName))
}

// withLink calls use with an address that leads through a temporary link to the folder, for systems without /proc.
func withLink(dataDir string, use func(address string) error) error {
	target, err := filepath.Abs(dataDir)
	if err != nil {
		return err
	}
	private, err := os.MkdirTemp("", "penstock")
	if err != nil {
		return err
	}
	defer os.RemoveAll(private) // it does not follow the link

	link := filepath.Join(private, "d")
	if err := os.Symlink(target, link); err != nil {
		return err
	}
	return use(filepath.Join(link, fileName))
}
