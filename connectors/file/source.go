package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/textfile"
)

// Version is the version of both connectors.
const Version = "1.0.0"

// SourceConfig is the configuration of file-source. The keys file, topic and batch.size are those of FileStreamSource.
type SourceConfig struct {
	File    string `connect:"file,required,format=path,example=/var/log/app.log" doc:"File to read, line by line. It may be created later."`
	Topic   string `connect:"topic,required,affects=topics" doc:"Topic the lines go to."`
	Batch   int32  `connect:"batch.size,default=2000,min=1,importance=low" doc:"Most lines that are read at once."`
	MaxLine int32  `connect:"line.max.bytes,default=16777216,min=1024,importance=low" doc:"Longest line, in bytes. A longer one fails the task."`

	RotateWait time.Duration `connect:"rotate.wait.ms,default=1000,min=0,importance=low" doc:"How long (ms) a renamed file must have had no new lines before the next file is read. Programs go on writing to a renamed file until they open the new one."`

	Encoding string `connect:"file.encoding,default=,suggest=UTF-8|windows-1252|ISO-8859-15|UTF-16LE|Shift_JIS,affects=values" doc:"Encoding of a file without a byte order mark, by its IANA name, such as windows-1252. Empty: UTF-8 without NUL characters."`

	CREndsLines bool `connect:"cr.ends.lines,default=false,importance=low,affects=values" doc:"Whether a carriage return without a line feed ends a line. Otherwise it is part of the record."`
}

func (c SourceConfig) lineEnds() textfile.LineEnds {
	if c.CREndsLines {
		return textfile.AllEnds
	}
	return textfile.LFEnds
}

func (c SourceConfig) encoding() (*textfile.Encoding, error) {
	encoding, err := textfile.Lookup(c.Encoding)
	if err != nil {
		return nil, connectapi.ConfigError("file.encoding", err)
	}
	return encoding, nil
}

// Source is the connector file-source.
var Source = connectapi.Source[SourceConfig]{
	Info: connectapi.Info{
		Name:    "file-source",
		Version: Version,
		Doc:     "Reads a text file line by line and follows it.",
		Aliases: []string{
			"org.apache.kafka.connect.file.FileStreamSourceConnector", "FileStreamSourceConnector", "FileStreamSource",
		},
		Metrics: []connectapi.Metric{{Name: "position", Unit: "bytes", Help: "Position in the file."}},
	},
	Validate:     validateSource,
	Tasks:        connectapi.OneTask[SourceConfig],
	AlterOffsets: checkOffsets,
	OffsetsAt:    offsetsAt,
	ExactlyOnce:  func(SourceConfig) bool { return true }, // a source offset says exactly which lines were sent
	Open: func(_ context.Context, cfg SourceConfig, t connectapi.SourceContext) (connectapi.SourceTask, error) {
		return openSource(cfg, t)
	},
}

func validateSource(_ context.Context, cfg SourceConfig) error {
	_, err := cfg.encoding()
	return errors.Join(checkNotEmpty("file", cfg.File), checkNotEmpty("topic", cfg.Topic), err)
}

// checkNotEmpty returns the error that Kafka Connect has for an empty value.
func checkNotEmpty(key, value string) error {
	if value == "" {
		return connectapi.ConfigError(key, fmt.Errorf("Invalid value  for configuration %s: String must be non-empty", key))
	}
	return nil
}

// checkOffsets checks source offsets that a user wants to set. It returns true because the connector stores no offsets
// outside Kafka, which would have to be changed, too.
func checkOffsets(_ context.Context, cfg SourceConfig, offsets []connectapi.Position, _ bool) (bool, error) {
	for _, o := range offsets {
		fields, err := o.Partition.Fields()
		if err != nil {
			return false, err
		}
		if _, hasName := fields[filenameField].(string); !hasName || len(fields) != 1 {
			return false, fmt.Errorf("partition %s must be an object with the file's name in %q", o.Partition, filenameField)
		}

		isReset := o.Offset == ""
		if isReset {
			continue
		}
		position, err := parseSourceOffset(o.Offset)
		if err != nil {
			return false, err
		}

		// Only the connector's own file is looked at. If that is on another worker's machine, the task warns instead.
		info, err := os.Stat(cfg.File)
		if err == nil && fields[filenameField] == cfg.File && position.isOffsetOnly && position.offset > info.Size() {
			return false, fmt.Errorf("position %d is beyond the end of file %s, which has %d bytes, so all of it would be "+
				"read again: use the end, or latest", position.offset, cfg.File, info.Size())
		}
	}
	return true, nil
}

// offsetsAt returns the offset after the last whole line of the file.
func offsetsAt(ctx context.Context, cfg SourceConfig, at time.Time) ([]connectapi.Position, error) {
	if !at.IsZero() {
		return nil, errors.New("the lines of a file have no times: use earliest, latest or a position in bytes")
	}

	encoding, err := cfg.encoding()
	if err != nil {
		return nil, err
	}
	end, err := endOfLastLine(ctx, cfg.File, encoding, cfg.lineEnds())
	return []connectapi.Position{{
		Partition: connectapi.NewPartition(filenameField, cfg.File),
		Offset:    connectapi.NewOffset(positionField, end),
	}}, err
}

// sourceTask reads one file.
type sourceTask struct {
	ctx       connectapi.SourceContext
	route     *connectapi.Route
	partition connectapi.Partition
	maxLines  int // in a batch
	reader    *lineReader
	watcher   *watcher

	isWaiting bool   // it has reported that it waits for lines
	waitsFor  string // the reason that it has given then
}

func openSource(cfg SourceConfig, ctx connectapi.SourceContext) (*sourceTask, error) {
	partition := connectapi.NewPartition(filenameField, cfg.File)
	var resumeAt *filePosition
	if committed := ctx.Committed()[partition]; committed != "" {
		position, err := parseSourceOffset(committed)
		if err != nil {
			return nil, fmt.Errorf("resuming file %s: %w", cfg.File, err)
		}
		resumeAt = &position
	}

	reader, err := newLineReader(cfg, resumeAt, ctx)
	if err != nil {
		return nil, err
	}
	return &sourceTask{
		ctx:       ctx,
		route:     connectapi.NewRoute(cfg.Topic, nil, connectapi.StringSchema),
		partition: partition,
		maxLines:  int(cfg.Batch),
		reader:    reader,
		watcher:   newWatcher(cfg.File),
	}, nil
}

// maxPollInterval is the longest time after which the file is looked at again if the kernel reports no change. For network
// file systems it reports none.
const maxPollInterval = time.Second

// Read waits for lines, and adds them to the batch.
func (s *sourceTask) Read(ctx context.Context, batch *connectapi.Batch) error {
	for {
		count, err := s.addLines(batch)
		s.reader.reportCR(count == 0 && err == nil)
		if count > 0 {
			position := s.reader.position()
			batch.Position(s.partition, position.sourceOffset())
			s.report("", position.offset)
			s.isWaiting = false
		}
		if count > 0 || err != nil {
			return err
		}

		if waitsFor := s.reader.waitsFor(); !s.isWaiting || waitsFor != s.waitsFor {
			s.isWaiting, s.waitsFor = true, waitsFor
			s.report(waitsFor, s.reader.offset)
		}
		if !s.watcher.wait(ctx, s.reader.pollInterval()) {
			return nil
		}
	}
}

func (s *sourceTask) report(waitsFor string, offset int64) {
	s.ctx.Report(waitsFor, map[string]float64{"position": float64(offset)})
}

// addLines adds the lines that are there to a batch, until it is full, and returns their number.
func (s *sourceTask) addLines(batch *connectapi.Batch) (count int, err error) {
	now := time.Now().UnixMilli()
	for count < s.maxLines && !batch.Full() {
		line, ok, err := s.reader.nextLine()
		if err != nil || !ok {
			return count, err
		}
		batch.AppendEncoded(s.route, now, nil, line, connectapi.Headers{})
		count++
	}
	return count, nil
}

// Close closes the file.
func (s *sourceTask) Close(context.Context) error {
	return errors.Join(s.reader.close(), s.watcher.close())
}
