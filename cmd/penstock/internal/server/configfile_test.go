package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

func mustLoad(t *testing.T, name, content string) *Settings {
	t.Helper()
	s, err := LoadSettings(writeFile(t, name, content), nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAConfigurationIsReadHoweverItWasSaved(t *testing.T) {
	want := map[string]string{"data-dir": "mydäta", "ssl.key.password": "abc "}
	for name, text := range map[string]string{
		"x.PROPERTIES": "data-dir=mydäta \t\nssl.key.password=abc \n",
		"x.Yml":        "data-dir: mydäta \nssl.key.password: 'abc '\n",
	} {
		for form, content := range textfiletest.Forms(text) {
			if s := mustLoad(t, name, content); !maps.Equal(s.values, want) || len(s.warnings) > 0 {
				t.Errorf("%s, %s: got %q, %q", name, form, s.values, s.warnings)
			}
		}
	}
}

func TestAnExistingDataDirectoryKeepsItsSpace(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("FOLDER", "mydata")
	if err := os.Mkdir("mydata ", 0o700); err != nil {
		t.Fatal(err)
	}

	for _, value := range []string{"mydata ", "${env:FOLDER} "} {
		s := mustLoad(t, "x.properties", "data-dir="+value+"\n")
		s.addProvider("env", "EnvVarConfigProvider")
		_, err := s.resolveReferences()

		if err != nil || s.values["data-dir"] != "mydata " || !strings.Contains(fmt.Sprint(s.warnings), "ends with a space") {
			t.Errorf("%q: got %q, %q, %v", value, s.values["data-dir"], s.warnings, err)
		}
	}

	s, err := LoadSettings(writeFile(t, "x.properties", "data-dir=other "), nil, map[string]string{"data-dir": "mydata"}, nil)
	if err != nil || s.values["data-dir"] != "mydata" {
		t.Errorf("with a flag: got %v, %v", s, err)
	}
}

func TestADataDirectoryStaysInUseIfItsSettingWasMissed(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("FOLDER", "mydata")
	const marked, reference = "\uFEFFdata-dir=mydata\n", "\uFEFFdata-dir=${env:FOLDER}\n"
	inUTF16 := textfiletest.UTF16(binary.LittleEndian, "\uFEFF# comment\ndata-dir=mydata\n")
	want := func(dir string, contents ...string) {
		t.Helper()
		for _, content := range contents {
			s := mustLoad(t, "x.properties", content)
			s.addProvider("env", "EnvVarConfigProvider")
			_, err := s.resolveReferences()

			warnings := strings.Count(fmt.Sprint(s.warnings), "move the data to mydata")
			if err != nil || s.values["data-dir"] != dir || (warnings == 1) != (dir == DefaultDataDir) {
				t.Errorf("%q: got %q, %q, %v, want %s", content, s.values["data-dir"], s.warnings, err, dir)
			}
		}
	}
	create := func(dir, file string) {
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, file), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}

	want("mydata", marked, reference, inUTF16)

	create(DefaultDataDir, "meta")
	create("mydata", "lost+found")
	want(DefaultDataDir, marked, reference, inUTF16)
	want("mydata", "data-dir=mydata\n", "\uFEFF# comment\ndata-dir=mydata\n")
	s, err := LoadSettings(writeFile(t, "x.properties", marked), nil, map[string]string{"data-dir": "mydata"}, nil)
	if err != nil || s.values["data-dir"] != "mydata" {
		t.Errorf("with a flag: got %v, %v", s, err)
	}

	create("mydata", "meta")
	want("mydata", marked, reference, inUTF16)
}

func TestWhatYAMLDropsOfAConfigurationIsReported(t *testing.T) {
	for content, want := range map[string]string{
		"rest.advertised.host.name: !abc": "put it in quotes",
		"ssl.key.password: #abc":          "put it in quotes",
		"a: 1\n---\nb: 2":                 "only the first document",
	} {
		s, err := LoadSettings(writeFile(t, "x.yaml", content), nil, nil, nil)
		if err == nil {
			err = fmt.Errorf("warnings: %q", s.warnings)
		}
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}

func TestQuotesAroundAPropertyAreReported(t *testing.T) {
	s := mustLoad(t, "x.properties", "data-dir=\"mydata\"\nsasl.jaas.config=a b=\"c\"\n")

	if len(s.warnings) != 1 || !strings.Contains(s.warnings[0], "the quotes around the value of data-dir") {
		t.Errorf("got %q", s.warnings)
	}
}

func TestTheBootstrapPasswordIsReadHoweverItWasSaved(t *testing.T) {
	for form, path := range textfiletest.Files(t, "password", "abc \n") {
		s := Settings{values: map[string]string{"bootstrap.user": "admin", "bootstrap.password.file": path}}
		if got, err := s.readBootstrapPassword(); got != "abc " || err != nil {
			t.Errorf("%s: got %q, %v", form, got, err)
		}
	}
}
