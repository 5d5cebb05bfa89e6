package cdc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"

	"github.com/penstockio/penstock/internal/format/textfile"
)

const maxSignalFileBytes = 1 << 20

// takeFileSignals returns the signals in signal.file, and empties the file as Debezium does. It returns none if the
// channel is not enabled, or the file does not exist.
//
// A file that contains anything but signals is left as it is: it may be half written, or be named by mistake.
func (s *Settings) takeFileSignals() ([]signal, error) {
	if !slices.Contains(s.SignalChannels, "file") {
		return nil, nil
	}

	file, err := os.OpenFile(s.SignalFile, os.O_RDWR|syscall.O_NONBLOCK, 0) // opening a named pipe must not wait
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()

	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() > maxSignalFileBytes {
		return nil, fmt.Errorf("it must be a regular file of at most %d bytes", maxSignalFileBytes)
	}
	content, err := io.ReadAll(io.LimitReader(file, maxSignalFileBytes))
	if err != nil {
		return nil, err
	}

	text := textfile.Decode(content)
	if err := textfile.CheckUTF8(text); err != nil {
		return nil, err
	}
	signals, err := parseSignalLines(text)
	if len(signals) == 0 {
		return nil, err
	}
	if err := file.Truncate(0); err != nil {
		return nil, err
	}
	return signals, nil
}

// parseSignalLines reads a signal from each line. Its error quotes nothing, since the file may be any file.
func parseSignalLines(content []byte) ([]signal, error) {
	types := []string{executeSnapshot, stopSnapshot, pauseSnapshot, resumeSnapshot, logMessage}

	var signals []signal
	for i, line := range bytes.Split(content, []byte("\n")) {
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}

		var s signal
		if json.Unmarshal(line, &s) != nil || !slices.Contains(types, s.Type) {
			return nil, fmt.Errorf("line %d is not a signal in JSON with one of the types %s; correct or remove it", i+1, types)
		}
		signals = append(signals, s)
	}
	return signals, nil
}
