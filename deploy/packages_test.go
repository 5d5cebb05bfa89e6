package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func skipUnlessRoot(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("the rest needs root, to make namespaces")
	}
}

// buildPackage runs image.sh or deb.sh on new copies of the server, the plugin for files and further plugins.
// It returns the file that the script has written.
func buildPackage(t *testing.T, script, umask string, plugins ...string) string {
	t.Helper()
	built, err := testenv.Build(append(plugins, "file")...)
	check(t, err)

	bin := t.TempDir()
	run(t, "sh", "-ec", `umask $1; mkdir $3/plugins
		strip -o $3/penstock $2/penstock
		for name in file $5; do f=plugins/penstock-connector-$name; strip -o $3/$f $2/$f; done
		SOURCE_DATE_EPOCH=1790000000 ./$4 $3 v1.2.3 $3/package`, "sh", umask, built, bin, script, strings.Join(plugins, " "))
	return filepath.Join(bin, "package")
}

func TestPackagesAreReproducible(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	for _, script := range []string{"image.sh", "deb.sh"} {
		run(t, "cmp", buildPackage(t, script, "022"), buildPackage(t, script, "077"))
	}
}

// installAndPurge runs in namespaces of its own, in which all changes of the system go into a temporary folder.
const installAndPurge = `
mount -t tmpfs none $2
for folder in etc usr var; do
	mkdir $2/$folder $2/$folder.work
	mount -t overlay none -o lowerdir=/$folder,upperdir=$2/$folder,workdir=$2/$folder.work /$folder
done
ip link set lo up
as_penstock="setpriv --reuid penstock --regid penstock --clear-groups"

dpkg --install $1
systemd-analyze verify /lib/systemd/system/penstock.service
PENSTOCK_DATA_DIR=/var/lib/penstock $as_penstock $(sed -n 's/^ExecStart=//p' /lib/systemd/system/penstock.service) &
for i in $(seq 300); do penstock plugin list 2> /dev/null | grep file-sink && break; sleep 0.1; done
penstock backup first --data-dir /var/lib/penstock
kill $!
wait $!

dpkg --install $1
dpkg --purge penstock
ls /var/lib/penstock/meta /var/backups/penstock/first/SHA256SUMS
test ! -e /usr/bin/penstock -a ! -e /etc/penstock
`

func TestTheDebianPackageInstallsAndKeepsTheData(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	deb := buildPackage(t, "deb.sh", "022") + ".deb"
	check(t, os.Rename(strings.TrimSuffix(deb, ".deb"), deb))

	run(t, "lintian", "--fail-on", "error,warning", deb)

	skipUnlessRoot(t)
	output := run(t, "unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc",
		"sh", "-ec", installAndPurge, "sh", deb, t.TempDir())
	if !strings.Contains(output, "file-sink") || strings.Contains(output, "penstock.service:") {
		t.Errorf("the plugin is missing, or systemd finds fault with the unit:\n%s", output)
	}
}
