package file

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/textfile"
	"github.com/penstockio/penstock/internal/textfile/textfiletest"
)

// In UTF-16 the bytes of 上 include that of a line feed.
var sampleLines = []string{"one ", "", " Müller 上"}

func sampleForms() map[string]string {
	return textfiletest.Forms(strings.Join(sampleLines, "\n") + "\n")
}

func TestEveryFormOfAFileGivesTheSameLines(t *testing.T) {
	for form, content := range sampleForms() {
		t.Run(form, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "log")
			writeFile(t, path, content)
			f := newFollower(t, path)

			f.check(sampleLines)

			end, err := endOfLastLine(t.Context(), path, textfile.UTF8)
			if size := int64(len(content)); f.reader.offset != size || end != size || err != nil {
				t.Errorf("the position is %d, and the latest %d (%v), want %d", f.reader.offset, end, err, size)
			}
		})
	}
}

func TestEveryFormIsFollowedByteByByteThroughRestarts(t *testing.T) {
	for form, content := range sampleForms() {
		t.Run(form, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "log")
			steady, restarted := newFollower(t, path), newFollower(t, path)
			file, err := os.Create(path)
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()

			for i := range len(content) {
				if _, err := file.WriteString(content[i : i+1]); err != nil {
					t.Fatal(err)
				}
				steady.read(allLines)
				restarted.restart()
				restarted.read(allLines)
			}

			steady.check(sampleLines)
			restarted.check(sampleLines)
		})
	}
}

func TestOffsetsAfterTheByteOfALineFeedStayValid(t *testing.T) {
	for form, content := range sampleForms() {
		if strings.Contains(form, "CR") && form != "CRLF" { // they had no offsets
			continue
		}
		t.Run(form, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "log")
			writeFile(t, path, content)
			f := newFollower(t, path)

			f.committed = connectapi.NewOffset(positionField, strings.IndexByte(content, '\n')+1)
			f.restart()

			f.check(sampleLines[1:])
		})
	}
}

func TestARecordKeepsACarriageReturn(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	writeFile(t, path, "10%\r20%\na\rb")

	newFollower(t, path).check([]string{"10%\r20%"})
}

func TestRotatedFilesHaveTheirOwnEncodings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	writeFile(t, path, textfiletest.UTF16(binary.LittleEndian, "\uFEFFone\r\n上"))
	f := newFollower(t, path)
	f.read(allLines)

	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	writeFile(t, path, "two\n")

	f.readUntil(3)
	f.check([]string{"one", "上", "two"})
}

func TestAnotherEncodingIsReadIfItIsNamedAndElseReported(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	writeFile(t, path, "M\xfcller\n")

	for encoding, want := range map[string]string{"windows-1252": "Müller", "UTF-8": "M\uFFFDller"} {
		status := &statusContext{}
		reader, err := newLineReader(SourceConfig{File: path, MaxLine: 1024, Encoding: encoding}, nil, status)
		if err != nil {
			t.Fatal(err)
		}
		line, _, err := reader.nextLine()

		hasWarned := strings.Contains(status.activity, "file.encoding")
		if err := errors.Join(err, reader.close()); string(line) != want || hasWarned != (encoding == "UTF-8") || err != nil {
			t.Errorf("%s: got %q, the activity %q and %v", encoding, line, status.activity, err)
		}
	}

	if err := validateSource(t.Context(), SourceConfig{File: path, Topic: "t", Encoding: "ansi"}); err == nil {
		t.Error("an unknown encoding is accepted")
	}
}
