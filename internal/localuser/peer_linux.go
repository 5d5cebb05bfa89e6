package localuser

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

var errGone = errors.New("its socket is closed, or not on this machine")

// PeerOf returns the id of the user who owns the other end of a TCP connection within this machine.
func PeerOf(conn net.Conn) (uid int, err error) {
	tcp, isTCP := conn.(*net.TCPConn)
	if !isTCP {
		return 0, errors.ErrUnsupported
	}

	peer, err := findSocket(tcp.RemoteAddr().(*net.TCPAddr).AddrPort(), tcp.LocalAddr().(*net.TCPAddr).AddrPort())
	if err != nil {
		return 0, err
	}

	// A socket that its process has closed has no inode, and may report the user id 0. If there is no socket with both
	// addresses, the kernel returns one that listens on the client's port. After a reset, another user's new connection can
	// have the same addresses as this one.
	if peer.Inode == 0 || peer.State == unix.BPF_TCP_LISTEN || !isConnected(tcp) {
		return 0, errGone
	}
	if int(peer.UID) == unmappedUID() {
		return 0, errors.New("it is outside the server's user namespace")
	}
	return int(peer.UID), nil
}

// socketID is struct inet_diag_sockid; see sock_diag(7). Ports and addresses are big-endian.
type socketID struct {
	LocalPort, RemotePort       [2]byte
	LocalAddress, RemoteAddress [16]byte
	Interface                   uint32
	Cookie                      [2]uint32
}

// diagRequest is a netlink message with a struct inet_diag_req_v2.
type diagRequest struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [2]byte
	States           uint32
	ID               socketID
}

// diagResponse is a netlink message with a struct inet_diag_msg.
type diagResponse struct {
	Header        unix.NlMsghdr
	Family, State uint8
	_             [2]byte
	ID            socketID
	_             [3]uint32
	UID, Inode    uint32
}

// findSocket asks the kernel for the TCP socket with two addresses. That is one lookup in a hash table.
func findSocket(local, remote netip.AddrPort) (response diagResponse, err error) {
	const (
		loopbackIndex = 1 // it also finds a socket that is bound to no interface
		noCookie      = ^uint32(0)
	)

	request := diagRequest{
		Header:   unix.NlMsghdr{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST},
		Family:   unix.AF_INET6,
		Protocol: unix.IPPROTO_TCP,
		ID:       socketID{Interface: loopbackIndex, Cookie: [2]uint32{noCookie, noCookie}},
	}
	request.Header.Len = uint32(binary.Size(request))
	if local.Addr().Unmap().Is4() { // the kernel keeps an IPv6 socket with IPv4-mapped addresses among those of IPv4
		request.Family = unix.AF_INET
	}
	binary.BigEndian.PutUint16(request.ID.LocalPort[:], local.Port())
	binary.BigEndian.PutUint16(request.ID.RemotePort[:], remote.Port())
	copy(request.ID.LocalAddress[:], local.Addr().Unmap().AsSlice())
	copy(request.ID.RemoteAddress[:], remote.Addr().Unmap().AsSlice())

	encoded, _ := binary.Append(nil, binary.NativeEndian, request) // its size is fixed
	received, err := askKernel(encoded)
	if err != nil {
		return response, fmt.Errorf("asking the kernel: %w", err)
	}

	_, err = binary.Decode(received, binary.NativeEndian, &response)
	if err != nil || response.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return response, errGone
	}
	return response, nil
}

// askKernel sends a request of sock_diag, and returns the response. The kernel has queued that when the request is sent, so
// nothing waits.
func askKernel(request []byte) ([]byte, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil, err
	}
	defer func() { _ = unix.Close(fd) }()

	if err := unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, err
	}

	response := make([]byte, 1024)
	n, sender, err := unix.Recvfrom(fd, response, 0)
	if err != nil {
		return nil, err
	}
	if from, ok := sender.(*unix.SockaddrNetlink); !ok || from.Pid != 0 {
		return nil, errors.New("a process has responded in its place")
	}
	return response[:n], nil
}

// isConnected reports whether a connection still has its addresses, which it loses by a reset.
func isConnected(conn *net.TCPConn) bool {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	controlErr := raw.Control(func(fd uintptr) { _, err = unix.Getpeername(int(fd)) })
	return controlErr == nil && err == nil
}

// unmappedUID returns the id that the kernel reports for all users outside the user namespace of this process, or -1 if the
// namespace has all users.
var unmappedUID = sync.OnceValue(func() int {
	mapping, err := os.ReadFile("/proc/self/uid_map")
	if err != nil || slices.Equal(strings.Fields(string(mapping)), []string{"0", "0", "4294967295"}) {
		return -1
	}

	text, _ := os.ReadFile("/proc/sys/kernel/overflowuid")
	if uid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
		return uid
	}
	return 65534
})
