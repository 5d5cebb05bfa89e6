package java

import (
	"archive/zip"
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	sourceConnector = "org.apache.kafka.connect.source.SourceConnector"
	sinkConnector   = "org.apache.kafka.connect.sink.SinkConnector"

	maxFolderDepth  = 8
	maxSuperclasses = 50
)

// class is a connector class.
type class struct {
	name   string
	isSink bool
}

// jarContents is what the jars of a folder hold.
type jarContents struct {
	classFiles map[string]*zip.File // by the name of the class
	connectors map[string]bool      // that were found, and whether each is a sink
}

// findClasses returns the connector classes in a jar, or in the jars of a folder. It runs none of their code.
//
// Jars name their connectors in META-INF/services since Kafka 3.6. Older ones are found by the headers of class files.
// Reading all of those takes seconds, so that is done only if the usual names lead to nothing.
func findClasses(path string) ([]class, error) {
	jars, err := findJars(path, maxFolderDepth)
	if err != nil {
		return nil, err
	}

	contents := jarContents{classFiles: map[string]*zip.File{}, connectors: map[string]bool{}}
	for _, jar := range jars {
		archive, err := zip.OpenReader(jar)
		if err != nil {
			return nil, fmt.Errorf("reading %s, which may be incomplete: %w", jar, err)
		}
		defer archive.Close() //nolint:errcheck // it was only read
		contents.add(&archive.Reader)
	}

	contents.scan("Connector")
	if len(contents.connectors) == 0 {
		contents.scan("")
	}
	if len(contents.connectors) == 0 {
		return nil, errors.New("no class in its jars is a SourceConnector or a SinkConnector; " +
			"transforms and converters in Java can't be used, and a driver belongs into the folder of its connector")
	}

	var classes []class
	for _, name := range slices.Sorted(maps.Keys(contents.connectors)) {
		classes = append(classes, class{name, contents.connectors[name]})
	}
	return classes, nil
}

// findJars returns the jars at or below a path. It follows links.
func findJars(path string, depth int) (jars []string, err error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && depth < maxFolderDepth: // a broken link
		return nil, nil
	case err != nil:
		return nil, err
	case !info.IsDir() && filepath.Ext(path) == ".jar":
		return []string{path}, nil
	case !info.IsDir() || depth == 0:
		return nil, nil
	}

	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		more, err := findJars(filepath.Join(path, entry.Name()), depth-1)
		if err != nil {
			return nil, err
		}
		jars = append(jars, more...)
	}
	return jars, nil
}

func (c *jarContents) add(archive *zip.Reader) {
	for _, file := range archive.File {
		service, _ := strings.CutPrefix(file.Name, "META-INF/services/")
		if service == sourceConnector || service == sinkConnector {
			for _, name := range readService(file) {
				c.connectors[name] = service == sinkConnector
			}
		}

		name, isClass := strings.CutSuffix(file.Name, ".class")
		if name = strings.ReplaceAll(name, "/", "."); isClass && !strings.HasPrefix(name, "META-INF") && c.classFiles[name] == nil {
			c.classFiles[name] = file
		}
	}
}

// readService returns the classes that a file in META-INF/services names.
func readService(file *zip.File) (names []string) {
	content, err := file.Open()
	if err != nil {
		return nil
	}
	defer content.Close() //nolint:errcheck // it was only read

	for lines := bufio.NewScanner(io.LimitReader(content, 1<<20)); lines.Scan(); {
		line, _, _ := strings.Cut(lines.Text(), "#")
		if name := strings.TrimSpace(line); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// scan finds the connectors among the classes whose names have a suffix.
func (c *jarContents) scan(suffix string) {
	for name, file := range c.classFiles {
		if _, isKnown := c.connectors[name]; isKnown || !strings.HasSuffix(name, suffix) {
			continue
		}

		header, err := readClassHeader(file)
		if err != nil || !header.canBeMade() {
			continue
		}
		for range maxSuperclasses {
			if header.superclass == sourceConnector || header.superclass == sinkConnector {
				c.connectors[name] = header.superclass == sinkConnector
			} else if file := c.classFiles[header.superclass]; file != nil {
				header, _ = readClassHeader(file) // after an error it has no superclass
				continue
			}
			break
		}
	}
}

// classHeader is what follows the constants in a class file, see chapter 4 of the Java Virtual Machine Specification.
type classHeader struct {
	flags      uint16
	superclass string
}

func (h classHeader) canBeMade() bool {
	const public, abstract = 0x1, 0x400
	return h.flags&(public|abstract) == public
}

// The kinds of constants that matter here.
const (
	textConstant   = 1
	longConstant   = 5
	doubleConstant = 6
	classConstant  = 7
)

// constantSizes has the bytes of each kind of constant, but for texts.
var constantSizes = map[byte]int{3: 4, 4: 4, 5: 8, 6: 8, 7: 2, 8: 2, 9: 4, 10: 4, 11: 4, 12: 4, 15: 3, 16: 2, 17: 4, 18: 4, 19: 2, 20: 2}

func readClassHeader(file *zip.File) (header classHeader, err error) {
	content, err := file.Open()
	if err != nil {
		return header, err
	}
	defer content.Close() //nolint:errcheck // it was only read

	in := bufio.NewReader(io.LimitReader(content, 16<<20))
	read := func(size int) []byte {
		bytes := make([]byte, size)
		if err == nil {
			_, err = io.ReadFull(in, bytes)
		}
		return bytes
	}
	readNumber := func() int { return int(binary.BigEndian.Uint16(read(2))) }

	read(8) // the magic number and the version
	texts, classNames := map[int]string{}, map[int]int{}
	for i, count := 1, readNumber(); i < count && err == nil; i++ {
		switch kind := read(1)[0]; kind {
		case textConstant:
			texts[i] = string(read(readNumber()))
		case classConstant:
			classNames[i] = readNumber()
		case longConstant, doubleConstant:
			i++ // these count twice
			fallthrough
		default:
			read(constantSizes[kind])
		}
	}

	header.flags = uint16(readNumber())
	readNumber() // the class itself
	header.superclass = strings.ReplaceAll(texts[classNames[readNumber()]], "/", ".")
	return header, err
}
