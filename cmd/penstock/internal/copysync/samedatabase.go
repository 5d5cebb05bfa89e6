package copysync

import (
	"cmp"
	"net"
	"os"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

// isSameDatabase reports whether two URLs name one file, or one database at one address. It resolves no names but localhost.
// The plan of a copy also asks the servers who they are, which does not work for a file, or for one address with several servers.
func isSameDatabase(first, second string) bool {
	a, errA := pipelinefile.ParseURL(first)
	b, errB := pipelinefile.ParseURL(second)
	if errA != nil || errB != nil { // the plan reports that
		return false
	}

	if a.Host == "" && b.Host == "" {
		fileA, errA := os.Stat(a.Path)
		fileB, errB := os.Stat(b.Path)
		return errA == nil && errB == nil && os.SameFile(fileA, fileB)
	}

	portOf := func(u *pipelinefile.URL) string { return cmp.Or(u.Port, u.System().Port, u.Scheme) }
	isLoopback := func(host string) bool {
		return strings.EqualFold(host, "localhost") || net.ParseIP(strings.Trim(host, "[]")).IsLoopback()
	}
	isSameHost := strings.EqualFold(a.Host, b.Host) || isLoopback(a.Host) && isLoopback(b.Host)
	return isSameHost && portOf(a) == portOf(b) && a.Path == b.Path
}
