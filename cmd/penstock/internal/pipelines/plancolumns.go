package pipelines

import (
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
)

// columnsFlag is the value of --columns in penstock plan. By itself the flag lists all columns. With =NAMES it also chooses
// columns, as it does in penstock sync.
type columnsFlag struct{ options *planOptions }

func (f columnsFlag) String() string { return strconv.FormatBool(f.options.showsColumns) }
func (columnsFlag) Type() string     { return "bool" }
func (columnsFlag) IsBoolFlag() bool { return true }

func (f columnsFlag) Set(text string) error {
	if shows, err := strconv.ParseBool(text); err == nil {
		f.options.showsColumns = shows
		return nil
	}

	f.options.showsColumns = true
	return f.options.targets.Selection.AddColumns(text)
}

// adviseOnColumns adds a remedy to an error about the arguments, if one of them may have been meant for --columns.
func (o planOptions) adviseOnColumns(args []string, err error) error {
	mayBeNames := func(arg string) bool { return !strings.ContainsAny(arg, "/:.") }
	if !o.showsColumns || !slices.ContainsFunc(args, mayBeNames) {
		return err
	}
	return exit.UsageErrorf("%v\nIn penstock plan, --columns takes names only after =, as in --columns=id,total", err)
}
