package paths

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
)

// templateVariable matches a variable with its parameter, such as {{topic}} or {{ partition:padding=true }}.
var templateVariable = regexp.MustCompile(`\{\{\s*([^{}]*?)\s*\}\}`)

// timeUnits are the values of the parameter unit of the variable timestamp, from the longest to the shortest. They are
// also patterns of Joda-Time.
var timeUnits = []string{"yyyy", "MM", "dd", "HH"}

// template is a parsed file.name.template. It is split at {{start_offset}}.
type template struct {
	beforeOffset string
	afterOffset  string
	offsetDigits int
	timeUnits    int // how many of timeUnits are needed to fill it in
}

func parseTemplate(text string) (*template, error) {
	t := &template{}
	counts := map[string]int{}

	for _, match := range templateVariable.FindAllStringSubmatchIndex(text, -1) {
		variable := text[match[2]:match[3]]
		name, _, _ := strings.Cut(variable, ":")
		counts[name]++

		switch variable {
		case "topic", "partition", "partition:padding=true", "partition:padding=false":
		case "start_offset", "start_offset:padding=true", "start_offset:padding=false":
			t.beforeOffset, t.afterOffset = text[:match[0]], text[match[1]:]
			if variable == "start_offset:padding=true" {
				t.offsetDigits = 20
			}
		case "key":
			return nil, errors.New("{{key}} would replace files, and no file is ever replaced: name files by " +
				"{{topic}}, {{partition}} and {{start_offset}}, and keep the keys with format.output.fields=key,value")
		default:
			if timeUnitOf(variable) < 0 {
				return nil, fmt.Errorf("{{%s}} is not known: use topic, partition, start_offset or timestamp:unit=…", variable)
			}
			t.timeUnits = max(t.timeUnits, timeUnitOf(variable)+1)
		}
	}

	if counts["topic"] == 0 || counts["partition"] == 0 || counts["start_offset"] != 1 {
		return nil, fmt.Errorf("%q needs {{topic}}, {{partition}}, and {{start_offset}} once", text)
	}
	return t, checkPath(templateVariable.ReplaceAllString(text, "0"))
}

// timeUnitOf returns the index in timeUnits for a variable such as timestamp:unit=MM, and -1 for any other.
func timeUnitOf(variable string) int {
	unit, isTimestamp := strings.CutPrefix(variable, "timestamp:unit=")
	if !isTimestamp {
		return -1
	}
	return slices.Index(timeUnits, unit)
}

// timePattern returns the pattern by which the partitioner must print the time of a record for the template.
func (t *template) timePattern() string {
	return strings.Join(timeUnits[:t.timeUnits], "/")
}

// name returns the name of a file, without its offset. The folder is a time, see timePattern.
func (t *template) name(tp connectapi.TopicPartition, topic, folder string) Name {
	timeParts := strings.Split(folder, "/")

	fill := func(match string) string {
		switch variable := templateVariable.FindStringSubmatch(match)[1]; variable {
		case "topic":
			return FolderName(topic)
		case "partition", "partition:padding=false":
			return strconv.Itoa(int(tp.Partition))
		case "partition:padding=true":
			return fmt.Sprintf("%010d", tp.Partition)
		default:
			return timeParts[timeUnitOf(variable)]
		}
	}

	return Name{
		BeforeOffset: templateVariable.ReplaceAllStringFunc(t.beforeOffset, fill),
		afterOffset:  templateVariable.ReplaceAllStringFunc(t.afterOffset, fill),
		OffsetDigits: t.offsetDigits,
	}
}

// HasTimeInNames reports whether file.name.template or its prefix has a {{timestamp}}.
func HasTimeInNames(c *config.Settings) bool {
	t, err := parseTemplate(c.Template())
	return c.IsAiven() && err == nil && t.timeUnits > 0
}
