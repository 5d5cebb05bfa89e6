// Package history is the target that keeps the changes of tables in Parquet files, in a folder for each table.
//
// A step writes the file that has the number of its revision, and then the state. So a file beyond the stored revision is left from an
// interrupted step, and the next one replaces or removes it. The files of a folder agree on the name and the type of each column that they
// share. A change after which they would not makes the table begin a new folder.
//
// The files of a load in ranges are committed in the opposite order, since nobody could write them again; see ranges.go. In a
// bucket all files are; see bucket.go.
package history
