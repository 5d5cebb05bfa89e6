package descendants

import (
	"os/exec"
	"testing"
)

func TestAProcessHasItsMarkDuringItsExec(t *testing.T) {
	mark := NewMark()
	for range 100 {
		cmd := exec.Command("sleep", "60")
		cmd.Env = []string{mark.Env()}
		if err := cmd.Start(); err != nil { // it returns before the exec has ended
			t.Fatal(err)
		}

		hasMark := mark.isOn(cmd.Process.Pid)
		cmd.Process.Kill()
		cmd.Wait()

		if !hasMark {
			t.Fatal("a process that has just started seems to lack its mark")
		}
	}
}
