package host

import (
	"bytes"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// What a plugin writes to stdout and stderr goes into the worker's log. The burst is large enough for the
// stack traces of a crash. The rate is far above what a plugin should log, but slow enough that somebody
// notices before the disk is full.
const (
	outputBurst         = 1 << 20          // bytes that a plugin may write at once
	outputRate          = 32 << 10         // bytes per second afterwards
	outputLineOverhead  = 100              // bytes that each line takes in the log besides its text
	reportDroppedPeriod = 10 * time.Second // after lines were dropped, the log says so, and continues

	maxLineBytes   = 64 << 10 // longer lines are logged in parts
	lastLinesBytes = 4 << 10  // of stderr, for errors
)

// output is one of the two outputs of a process.
type output int

const (
	stdoutOutput output = iota
	stderrOutput
)

// outputLog writes the output of a plugin into the worker's log, and drops lines when there are too many.
type outputLog struct {
	log         atomic.Pointer[slog.Logger]
	stderrLines *lastLines

	mu           sync.Mutex
	allowedBytes int       // bytes that may be logged now; grows with outputRate
	lastIncrease time.Time // of allowedBytes
	droppedLines int
	droppedBytes int
	reportTimer  *time.Timer // calls reportDropped; nil if no lines are being dropped
}

func newOutputLog(log *slog.Logger, stderrLines *lastLines) *outputLog {
	o := &outputLog{stderrLines: stderrLines, allowedBytes: outputBurst, lastIncrease: time.Now()}
	o.log.Store(log)
	return o
}

// copyLines logs everything that a reader returns, line by line, until it ends.
func (o *outputLog) copyLines(r io.Reader, from output) {
	w := &lineWriter{log: o, output: from}
	_, _ = io.Copy(w, r) // it only fails when the pipe is closed
	w.endLine()
}

// logLine logs a line, unless there were too many. The last lines of stderr are also kept for errors, even
// dropped ones.
func (o *outputLog) logLine(line []byte, from output) {
	isAllowed := o.reserve(len(line))
	if !isAllowed && from == stdoutOutput {
		return
	}

	text := string(line)
	if isAllowed {
		text = logPluginLine(o.log.Load(), line)
	}
	if from == stderrOutput {
		o.stderrLines.add(text)
	}
}

// reserve reports whether a line may be logged, and takes its size from allowedBytes.
func (o *outputLog) reserve(lineBytes int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	earned := min(now.Sub(o.lastIncrease), time.Minute).Milliseconds() * outputRate / 1000
	if earned > 0 {
		o.allowedBytes = min(o.allowedBytes+int(earned), outputBurst)
		o.lastIncrease = now
	}

	// Once a line was dropped, all others are until the timer fires. So there is one gap, and not a line here
	// and there.
	cost := lineBytes + outputLineOverhead
	if o.reportTimer == nil && o.allowedBytes >= cost {
		o.allowedBytes -= cost
		return true
	}
	o.droppedLines++
	o.droppedBytes += lineBytes
	if o.reportTimer == nil {
		o.reportTimer = time.AfterFunc(reportDroppedPeriod, o.reportDropped)
	}
	return false
}

// reportDropped logs how much was dropped since it was last called.
func (o *outputLog) reportDropped() {
	o.mu.Lock()
	lines, size := o.droppedLines, o.droppedBytes
	o.droppedLines, o.droppedBytes = 0, 0
	if o.reportTimer != nil {
		o.reportTimer.Stop()
		o.reportTimer = nil
	}
	o.mu.Unlock()

	if lines > 0 {
		o.log.Load().Warn("the plugin writes more to stdout and stderr than the log takes: lines were left out",
			"lines", lines, "bytes", size, "allowed_bytes_per_second", outputRate)
	}
}

// lineWriter splits the output of a plugin into lines and logs them. The output comes from the process's pipes, or over
// gRPC if the plugin lets go-plugin replace its os.Stdout and os.Stderr.
type lineWriter struct {
	log        *outputLog
	output     output
	unfinished []byte // a line whose end has not come yet
}

var _ io.Writer = (*lineWriter)(nil)

// Write logs the lines that are complete. It never fails.
func (w *lineWriter) Write(b []byte) (int, error) {
	written := len(b)
	for len(b) > 0 {
		room := maxLineBytes - len(w.unfinished)
		part, _, hasNewline := bytes.Cut(b[:min(len(b), room)], []byte{'\n'})
		w.unfinished = append(w.unfinished, part...)
		b = b[len(part):]
		if hasNewline {
			b = b[1:]
		}

		if hasNewline || len(w.unfinished) == maxLineBytes {
			w.endLine()
		}
	}
	return written, nil
}

// endLine logs the unfinished line, unless it is empty.
func (w *lineWriter) endLine() {
	if line := bytes.TrimRight(w.unfinished, "\r"); len(line) > 0 {
		w.log.logLine(line, w.output)
	}
	w.unfinished = w.unfinished[:0]
}

// lastLines keeps the last lines that were added.
type lastLines struct {
	mu   sync.Mutex
	text []byte
}

func (l *lastLines) add(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(append(l.text, line...), '\n')
	if excess := len(l.text) - lastLinesBytes; excess > 0 {
		l.text = append(l.text[:0], l.text[excess:]...)
	}
}

func (l *lastLines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.ToValidUTF8(strings.TrimSpace(string(l.text)), "�")
}
