package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/localfile"
)

// SinkConfig is the configuration of file-sink. Its key is that of FileStreamSink.
type SinkConfig struct {
	File string `connect:"file,required,format=path,example=/var/log/changes.txt" doc:"File the values are appended to, one a line. It is created if it does not exist."`
}

// Sink is the connector file-sink.
var Sink = connectapi.Sink[SinkConfig]{
	Info: connectapi.Info{
		Name:         "file-sink",
		Version:      Version,
		Capabilities: sinkCapabilities,
		Doc:          "Appends the text of each record's value to a file, one a line.",
		Aliases: []string{
			"org.apache.kafka.connect.file.FileStreamSinkConnector", "FileStreamSinkConnector", "FileStreamSink",
		},
	},
	Validate: func(_ context.Context, cfg SinkConfig) error { return checkNotEmpty("file", cfg.File) },
	Open: func(_ context.Context, cfg SinkConfig, t connectapi.SinkContext) (connectapi.SinkTask, error) {
		return openSink(cfg, t)
	},
}

// writeSize is how many bytes of lines are gathered before they are written.
const writeSize = 256 << 10

// sinkTask appends lines to a file. Several tasks may append to the same file, since each writes whole lines.
type sinkTask struct {
	path   string
	file   *os.File
	buffer []byte             // lines that were not written yet
	next   connectapi.Offsets // for each partition, the offset after the last record that was taken
}

var _ connectapi.Committer = (*sinkTask)(nil)

func openSink(cfg SinkConfig, ctx connectapi.SinkContext) (*sinkTask, error) {
	f, err := os.OpenFile(cfg.File, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return nil, connectapi.ConfigError("file", fmt.Errorf("opening file: %w", err))
	}

	isTorn, err := endsWithoutNewline(f)
	if err == nil && isTorn {
		ctx.Log().Warn("the file's last line has no end: a newline is added", "file", cfg.File)
		_, err = f.Write([]byte{'\n'})
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("looking at the end of file %s: %w", cfg.File, err), f.Close())
	}

	_ = localfile.SyncFolder(filepath.Dir(cfg.File)) // that fails in /dev, and in a folder that may not be read
	return &sinkTask{path: cfg.File, file: f, next: connectapi.Offsets{}}, nil
}

// endsWithoutNewline reports whether the last line of a file is not complete, as after a crash.
func endsWithoutNewline(f *os.File) (bool, error) {
	info, err := f.Stat()
	if err != nil || info.Size() == 0 || !info.Mode().IsRegular() {
		return false, err
	}

	var last [1]byte
	if _, err := f.ReadAt(last[:], info.Size()-1); err != nil && err != io.EOF {
		return false, err
	}
	return last[0] != '\n', nil
}

// Write appends the records' values to the file, where readers see them at once. The lines are durable after Commit.
func (s *sinkTask) Write(_ context.Context, records *connectapi.Records) error {
	for r := range records.All() {
		lineStart := len(s.buffer)
		var err error
		if s.buffer, err = r.Value.AppendText(s.buffer); err != nil {
			s.buffer = s.buffer[:lineStart]
			r.Fail(err)
		} else {
			s.buffer = append(s.buffer, '\n')
		}
		s.next[r.Original.TopicPartition()] = r.Original.Offset + 1

		if len(s.buffer) >= writeSize {
			if err := s.writeBuffer(); err != nil {
				return err
			}
		}
	}
	return s.writeBuffer()
}

// writeBuffer writes all lines of the buffer in one call.
func (s *sinkTask) writeBuffer() error {
	if len(s.buffer) == 0 {
		return nil
	}

	n, err := s.file.Write(s.buffer)
	s.buffer = s.buffer[:copy(s.buffer, s.buffer[n:])]
	if err != nil {
		return fmt.Errorf("writing to file %s: %w", s.path, err)
	}
	if cap(s.buffer) > 4*writeSize { // after a very long line
		s.buffer = nil
	}
	return nil
}

// Commit makes all lines durable, and returns the offsets that follow their records (I3).
func (s *sinkTask) Commit(context.Context, bool) (connectapi.Offsets, error) {
	if err := s.writeBuffer(); err != nil {
		return nil, err
	}

	// A failed fsync must not be tried again: the kernel may have dropped the data, and would then report success. So the
	// task fails, and after its restart the lines since the last commit are written again.
	if err := s.file.Sync(); err != nil && !errors.Is(err, errors.ErrUnsupported) && !isPipeOrDevice(s.file) {
		return nil, fmt.Errorf("syncing file %s: %w", s.path, err)
	}
	return maps.Clone(s.next), nil
}

// isPipeOrDevice reports whether a file is no regular one. Such files can't be synced.
func isPipeOrDevice(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && !info.Mode().IsRegular()
}

// Close writes the remaining lines and closes the file. The offsets of these lines are not committed, since there is no
// fsync.
func (s *sinkTask) Close(context.Context) error {
	return errors.Join(s.writeBuffer(), s.file.Close())
}
