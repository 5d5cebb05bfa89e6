package pipelines

import (
	"cmp"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestSyncServesOnlyItsOwnUserAndTheListedOnes(t *testing.T) {
	const nobody = 65534
	if os.Geteuid() != 0 {
		t.Skip("only root can start a process of another user")
	}
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)")
	p := newPipeline(db, postgres)

	// The other user can't enter the program's folder, so it gets the open file.
	program, err := os.Open(p.program)
	must(t, err)
	defer program.Close()
	runAs := func(uid uint32, args ...string) (string, error) {
		flag := func(name string) string { return p.running.Args[slices.Index(p.running.Args, name)+1] }
		if args = append(args, "--url", flag("--rest-listen")); args[0] == "topic" {
			args = append(args, "--bootstrap-servers", flag("--broker-listen"))
		}
		cmd := exec.CommandContext(t.Context(), "/proc/self/fd/3", args...)
		cmd.Dir, cmd.Env, cmd.ExtraFiles = "/", []string{}, []*os.File{program}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
		printed, err := cmd.CombinedOutput()
		return string(printed), err
	}

	for _, variable := range []string{"", "PENSTOCK_ALLOW_LOCAL_USERS=nobody", "PENSTOCK_ALLOW_INSECURE_LISTENERS=true"} {
		p.kill()
		p.variables = strings.Fields(variable)
		p.start()
		testenv.Eventually(t, time.Minute, "the pipeline's user is served", func() bool {
			_, err := runAs(0, "connector", "list")
			return err == nil
		})

		for _, command := range []string{"connector", "topic"} {
			printed, err := runAs(nobody, command, "list")
			isRefused := err != nil && strings.Contains(printed, "allow.local.users")
			if variable == "" && !isRefused || variable != "" && err != nil {
				t.Errorf("with %s, %s list of another user ends with %v: %s", cmp.Or(variable, "the defaults"), command, err, printed)
			}
		}
	}
}
