package files

import (
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// output is where the rows of a read go.
type output struct {
	emit    func(*sourcedb.Table, *sourcedb.Row) error
	columns *sourcedb.ColumnOutput // nil unless the targets take vectors
}

// rowCopier passes the rows of a file to an output, in their order.
type rowCopier struct {
	output
	file   *openFile
	table  *sourcedb.Table
	ofPath [][]byte // the encoded fields that follow those of the file

	row         sourcedb.Row
	encodesNext int // so many rows
}

// encodedRun is how many rows are encoded after one that vectors can't hold. Each change between the two forms costs a message.
const encodedRun = 2000

// copyNext copies one row, or returns io.EOF.
func (c *rowCopier) copyNext() error {
	if c.columns == nil || c.encodesNext > 0 {
		c.encodesNext--
		return c.emitRecord(c.file.Next())
	}

	inFile := len(c.columns.Vectors) - len(c.ofPath)
	isComplete, err := c.file.NextInto(c.columns.Vectors[:inFile])
	if err != nil {
		return err
	}
	for i, v := range c.columns.Vectors[inFile:] {
		isComplete = isComplete && (v == nil || v.AppendField(c.ofPath[i]))
	}
	if isTaken, err := c.columns.EndRow(isComplete); isTaken || err != nil {
		return err
	}

	c.encodesNext = encodedRun
	if err := c.columns.Flush(); err != nil {
		return err
	}
	return c.emitRecord(c.file.Last())
}

func (c *rowCopier) emitRecord(record *filereader.Record, err error) error {
	if err != nil {
		return err
	}

	for _, value := range c.ofPath {
		record.Value = append(record.Value, value...)
		record.Ends = append(record.Ends, len(record.Value))
	}
	c.row.Data, c.row.Ends = record.Value, record.Ends
	return c.emit(c.table, &c.row)
}
