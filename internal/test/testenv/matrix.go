package testenv

import (
	"os"
	"strings"
	"testing"
)

// MatrixServer returns the kind of server that make matrix is testing in this process: mysql, mariadb or postgresql. In other
// runs it returns "".
func MatrixServer() string {
	return os.Getenv("PENSTOCK_MATRIX")
}

// SkipUnlessInMatrix skips a test of one kind of server while make matrix is testing another.
func SkipUnlessInMatrix(t testing.TB, server string) {
	t.Helper()
	if tested := MatrixServer(); tested != "" && !strings.EqualFold(tested, server) {
		t.Skip("it is for another kind of server")
	}
}

// SkipForVersion skips a test that needs what the server's version lacks. Only make matrix runs such versions, so in other
// runs the test fails. tools/matrix.sh counts these skips by their first words.
func SkipForVersion(t testing.TB, reason any) {
	t.Helper()
	if MatrixServer() == "" {
		t.Fatal(reason)
	}
	t.Skip("not in this version:", reason)
}
