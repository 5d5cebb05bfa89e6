package file_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestEveryLineComesOnceThroughLogrotate runs logrotate while a program writes, and kills the plugin and starts it
// again. With copytruncate the program pauses during the rotation, since logrotate loses what is written between the
// copy and the truncation. With create it does not open the log during the rotation: if both create the file, logrotate
// sometimes fails, or overwrites an earlier file.
func TestEveryLineComesOnceThroughLogrotate(t *testing.T) {
	tier.In(t, tier.Full)
	logrotate := testenv.Program(t, "logrotate", "logrotate")

	for _, c := range []struct {
		option         string
		programReopens bool // the log, some time after it was rotated
	}{
		{"create", true},
		{"nocreate", true},
		{"copytruncate", false},
	} {
		t.Run(c.option, func(t *testing.T) {
			t.Parallel()
			const rotations, lines = 6, 3000
			path := filepath.Join(t.TempDir(), "app.log")
			config := filepath.Join(t.TempDir(), "logrotate.conf")
			text := fmt.Sprintf("%s {\n rotate 100\n missingok\n %s\n}\n", path, c.option)
			if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			appendTo(t, path, "line 0\n")
			r := openPlugin(t, path, nil, "rotate.wait.ms", "100")
			checkLines(t, r.readLines(t, 1), "line 0")

			var program loggingProgram
			held := map[string]*sync.Mutex{"create": &program.opening, "nocreate": {}, "copytruncate": &program.writing}[c.option]
			written := make(chan error, 1)
			go func() { written <- program.writeLog(path, lines, c.programReopens) }()

			nextLine := 1
			readBatch := func() {
				for _, line := range r.readBatch(t) {
					if want := fmt.Sprintf("line %d", nextLine); line != want {
						t.Fatalf("%q came instead of %q", line, want)
					}
					nextLine++
				}
			}
			for i := range rotations {
				if nextLine <= lines { // on a busy machine the program may be done before logrotate
					readBatch()
				}
				held.Lock()
				output, err := exec.Command(logrotate, "-f", "-s", config+".state", config).CombinedOutput()
				held.Unlock()
				if err != nil {
					t.Fatalf("logrotate: %v\n%s", err, output)
				}
				if i%2 == 1 {
					r.process.Kill()
					r = openPlugin(t, path, r.committed, "rotate.wait.ms", "100")
				}
			}
			if err := <-written; err != nil {
				t.Fatal(err)
			}

			for nextLine <= lines {
				readBatch()
			}
			r.checkSilence(t, 50*time.Millisecond)
		})
	}
}

// loggingProgram writes a log. A rotation holds one of its locks to keep it from writing or from opening the log.
type loggingProgram struct {
	writing, opening sync.Mutex
}

// writeLog writes numbered lines, five in a millisecond. If reopens is set, it opens the log again every ten
// milliseconds, as programs do after a rotation.
func (p *loggingProgram) writeLog(path string, lines int, reopens bool) error {
	f, err := p.open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()

	for i := 1; i <= lines; i++ {
		p.writing.Lock()
		_, err := fmt.Fprintf(f, "line %d\n", i)
		p.writing.Unlock()
		if err != nil {
			return err
		}

		if i%5 == 0 {
			time.Sleep(time.Millisecond)
		}
		if reopens && i%50 == 0 {
			if err := f.Close(); err != nil {
				return err
			}
			if f, err = p.open(path); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *loggingProgram) open(path string) (*os.File, error) {
	p.opening.Lock()
	defer p.opening.Unlock()
	return os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
}
